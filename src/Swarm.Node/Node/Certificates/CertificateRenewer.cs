// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting;

/// <summary>
/// Renews the node's certificate at a random point between 50% and 80% of its lifetime, when a manager requests it (the ROTATE state), and
/// when the node's role changes. Use only on the node's mailbox.
/// </summary>
internal sealed class CertificateRenewer(
    NodeEnroller enroller,
    NodeCredentialsSource credentials,
    INodeIdentityStore identity,
    CertificateIssuer issuer,
    Mailbox mailbox,
    SeededRandom random,
    Func<IReadOnlyList<string>> managers,
    ILogger logger,
    Action<string>? reportProblem = null
)
{
    private static readonly TimeSpan ClockCheckPeriod = TimeSpan.FromSeconds(30);

    private ITimer? _timer;
    private ITimer? _clockCheck;
    private DateTimeOffset _due;

    // Set when a newly issued certificate is not yet valid by the local clock, in which case renewing again won't help.
    private bool _isClockBehind;
    private CancellationToken _stopping;
    private Task _renewal = Task.CompletedTask;
    private bool _renewing;
    private bool _renewalRequested;
    private NodeRole? _role;
    private NodeRole? _roleSinceRequest;

    // The role that the session reported but the last renewal did not grant. Retrying is left to the timer.
    private NodeRole? _deniedRole;
    private int _failures;

    // The managers' latest root, held until this node has a certificate that chains to it.
    private ByteString _nextRoot = ByteString.Empty;

    /// <summary>Gets the callback invoked after the certificate is replaced.</summary>
    public Action Renewed { get; init; } = static () => { };

    /// <summary>
    /// Gets the callback invoked before a new root certificate is saved, so that a manager can replace or delete the old root key.
    /// </summary>
    public Action RootReplacing { get; init; } = static () => { };

    /// <summary>
    /// Gets a callback that obtains a replacement for a currently invalid certificate without contacting the managers, or returns null.
    /// </summary>
    public Func<CancellationToken, Task<NodeCredentials?>> FindValid { get; init; } = static _ => Task.FromResult<NodeCredentials?>(null);

    /// <summary>Gets a callback that checks whether the local Raft log has a leader and no record of this node's demotion.</summary>
    public Func<bool> IsManagerInLocalLog { get; init; } = static () => false;

    /// <summary>
    /// Gets or sets whether the certificate exists only in memory, in which case it is renewed as soon as the node has a session.
    /// </summary>
    public bool IsTemporary { get; set; }

    public void Start(CancellationToken stopping)
    {
        _stopping = stopping;
        Schedule();
        _clockCheck = mailbox.Time.CreateTimer(_ => mailbox.Post(CheckClock), null, ClockCheckPeriod, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Stops the timers and waits for any renewal in progress. Cancel the token passed to <see cref="Start"/> first.</summary>
    public Task StopAsync()
    {
        _timer?.Dispose();
        _clockCheck?.Dispose();
        return _renewal;
    }

    public void OnNodeChanged(Node node)
    {
        _renewalRequested = node.Certificate?.Status?.State == IssuanceStatus.Types.State.Rotate;
        _role = node.Role;
        _roleSinceRequest = node.Role;

        // After a forced new cluster, the two clusters may disagree about the role, which would cause a renewal loop.
        _deniedRole = node.Role == _deniedRole ? _deniedRole : null;
        if (IsRenewalNeeded() && _deniedRole is null)
        {
            Renew();
        }
    }

    /// <summary>Records that the other managers have accepted this node as a manager.</summary>
    public void OnManagerAccepted()
    {
        _role = NodeRole.Manager;
        _roleSinceRequest = NodeRole.Manager;
    }

    public void OnRootChanged(ByteString rootPem)
    {
        NodeCredentials current = credentials.Current!;
        if (_stopping.IsCancellationRequested || rootPem.IsEmpty || rootPem.Equals(current.RootPem))
        {
            return;
        }

        try
        {
            // This node's certificate must chain to the new root, or it and the other nodes would stop trusting each other.
            issuer.Verify(current.Pair.CertificatePem, rootPem, mailbox.Time.GetUtcNow());
            _nextRoot = ByteString.Empty;
            Replace(current.WithRoot(issuer, rootPem));
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.Unauthenticated)
        {
            // The root was rotated while this node was offline. Renew to get a certificate issued by the new root.
            _nextRoot = rootPem;
            if (!_renewing)
            {
                RenewNow();
            }
        }
        catch (Exception e)
        {
            // A custom identity store can throw anything.
            HostingLog.RootNotApplied(logger, e.Message);
        }
    }

    /// <summary>Renews the certificate immediately, because the current private key must no longer be used.</summary>
    public void RenewNow()
    {
        _renewalRequested = true;
        Renew();
    }

    private void Schedule()
    {
        NodeCredentials current = credentials.Current!;
        DateTimeOffset now = mailbox.Time.GetUtcNow();
        TimeSpan wait =
            _failures > 0 ? RenewalSchedule.RetryAfter(_failures) : RenewalSchedule.Next(current.NotBefore, current.NotAfter, random) - now;

        _due = now + wait;

        // Timers are limited to about 49 days, so split longer delays into steps.
        TimeSpan step = TimeSpan.FromDays(30);
        bool isLastStep = wait <= step;
        if (wait < TimeSpan.Zero)
        {
            wait = TimeSpan.Zero;
        }
        else if (!isLastStep)
        {
            wait = step;
        }

        _timer?.Dispose();
        _timer = mailbox.Time.CreateTimer(_ => mailbox.Post(isLastStep ? Renew : Schedule), null, wait, Timeout.InfiniteTimeSpan);
    }

    // Timers don't react to wall-clock jumps, so poll for them.
    private void CheckClock()
    {
        if (_stopping.IsCancellationRequested)
        {
            return;
        }

        _clockCheck!.Change(ClockCheckPeriod, Timeout.InfiniteTimeSpan);
        if (IsInvalid() || (_failures == 0 && mailbox.Time.GetUtcNow() >= _due))
        {
            Renew();
        }
    }

    private bool IsInvalid()
    {
        DateTimeOffset now = mailbox.Time.GetUtcNow();
        return now >= credentials.Current!.NotAfter || (now < credentials.Current.NotBefore && !_isClockBehind);
    }

    private bool IsRenewalNeeded() => _renewalRequested || IsTemporary || (_role is { } role && role != credentials.Current!.Role);

    private void Renew()
    {
        if (!_renewing && !_stopping.IsCancellationRequested)
        {
            _renewing = true;
            _renewalRequested = false;
            _roleSinceRequest = null;
            _renewal = RenewAsync(_role);
        }
    }

    private async Task RenewAsync(NodeRole? expected)
    {
        try
        {
            using System.Diagnostics.Activity? activity = NodeTelemetry.Activities.StartActivity("swarm.certificate.renew");
            if (IsInvalid() && await FindValid(_stopping) is { } valid)
            {
                credentials.Replace(valid);
                Renewed();
            }

            var options = new JoinOptions { AddressCount = managers().Count };
            NodeCredentials renewed = await enroller.RenewAsync(Pick, credentials, options, _stopping);
            _deniedRole = expected == _role && expected != renewed.Role ? expected : null;
            if (IsOutdated(renewed))
            {
                _renewalRequested = true;
            }
            else
            {
                Replace(WithNewestRoot(renewed));
                IsTemporary = false;
                _isClockBehind = mailbox.Time.GetUtcNow() < renewed.NotBefore;
                reportProblem?.Invoke("");
                HostingLog.Renewed(logger, renewed.NotAfter);
            }

            // Retry with backoff if another renewal was requested, the certificate missed a recent role change, or clock skew makes it
            // already due for renewal.
            bool isOld = mailbox.Time.GetUtcNow() >= RenewalSchedule.GetLatest(renewed.NotBefore, renewed.NotAfter);
            _failures = isOld || IsRenewalNeeded() ? _failures + 1 : 0;
            if (isOld)
            {
                LogFailure("the new certificate is already due for renewal. Check the clocks on this machine and on the managers.");
            }
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            return;
        }
        catch (Exception e)
        {
            // A custom identity store can throw anything. Always retry, or the certificate would expire.
            _failures++;
            reportProblem?.Invoke(e.Message);
            LogFailure(e.Message);
        }
        finally
        {
            _renewing = false;
        }

        if (!_stopping.IsCancellationRequested)
        {
            Schedule();
        }
    }

    private void LogFailure(string reason) =>
        HostingLog.NotRenewed(logger, credentials.Current!.NotAfter, GoDuration.Describe(RenewalSchedule.RetryAfter(_failures)), reason);

    // A manager that installs a worker certificate deletes its log, even if its vote is still needed. Guard against two causes: the role
    // changed twice during the renewal, or another manager mistakenly forced a new cluster and demoted a Raft group that still works.
    private bool IsOutdated(NodeCredentials renewed)
    {
        NodeRole current = credentials.Current!.Role;
        return renewed.Role != current && (_roleSinceRequest == current || (current == NodeRole.Manager && IsManagerInLocalLog()));
    }

    // Evaluated per request, because the managers (which may include this node) can change during a renewal.
    private string Pick()
    {
        IReadOnlyList<string> known = managers();
        return known[random.Next(known.Count)];
    }

    // The root may rotate during a renewal. Don't let the renewed credentials restore the old one.
    private NodeCredentials WithNewestRoot(NodeCredentials renewed)
    {
        ByteString next = _nextRoot;
        _nextRoot = ByteString.Empty;
        if (!next.IsEmpty)
        {
            try
            {
                issuer.Verify(renewed.Pair.CertificatePem, next, mailbox.Time.GetUtcNow());
                return renewed.WithRoot(issuer, next);
            }
            catch (SwarmException e)
            {
                HostingLog.RootNotApplied(logger, e.Message);
            }
        }

        ByteString rootPem = credentials.Current!.RootPem;
        if (rootPem.Equals(renewed.RootPem))
        {
            return renewed;
        }

        issuer.Verify(renewed.Pair.CertificatePem, rootPem, mailbox.Time.GetUtcNow());
        return renewed.WithRoot(issuer, rootPem);
    }

    private void Replace(NodeCredentials renewed)
    {
        if (!renewed.RootPem.Equals(credentials.Current!.RootPem))
        {
            RootReplacing();
        }

        identity.Save(renewed);
        credentials.Replace(renewed);
        Renewed();
    }
}
