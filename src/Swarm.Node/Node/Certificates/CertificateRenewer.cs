// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting;

/// <summary>
/// Renews the certificate of the node at a random time between 50 % and 80 % of its validity. It also renews if the manager requests it
/// (state ROTATE) and after a change of the node's role. Used only in the node's mailbox.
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

    // The managers have issued a certificate that is not valid yet. Another one would not help.
    private bool _isClockBehind;
    private CancellationToken _stopping;
    private Task _renewal = Task.CompletedTask;
    private bool _renewing;
    private bool _renewalRequested;
    private NodeRole? _role;
    private NodeRole? _roleSinceRequest;

    // The role that the session had reported before the last renewal, if the new certificate has another one. The timer renews again.
    private NodeRole? _deniedRole;
    private int _failures;

    // The newest root of the managers, while the certificate of this node does not belong to it.
    private ByteString _nextRoot = ByteString.Empty;

    /// <summary>Gets the action that is called after the certificate was replaced.</summary>
    public Action Renewed { get; init; } = static () => { };

    /// <summary>
    /// Gets the action that is called before a new root certificate is saved. A manager then replaces or deletes the key of the former
    /// root.
    /// </summary>
    public Action RootReplacing { get; init; } = static () => { };

    /// <summary>Gets the function that finds a replacement for a certificate that is not valid now, without the managers. It can return null.</summary>
    public Func<CancellationToken, Task<NodeCredentials?>> FindValid { get; init; } = static _ => Task.FromResult<NodeCredentials?>(null);

    /// <summary>Gets the function that checks whether the node's own log has a leader, and contains no demotion of the node.</summary>
    public Func<bool> IsManagerInOwnLog { get; init; } = static () => false;

    /// <summary>Gets or sets whether the certificate is not stored. Then the node renews it as soon as it has a session.</summary>
    public bool IsTemporary { get; set; }

    public void Start(CancellationToken stopping)
    {
        _stopping = stopping;
        Schedule();
        _clockCheck = mailbox.Time.CreateTimer(_ => mailbox.Post(CheckClock), null, ClockCheckPeriod, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Stops the timer and waits for a renewal in progress. Cancel the token of <see cref="Start"/> before.</summary>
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

        // After a forced new cluster, two clusters can disagree about the role. Each renewal would then cause the next one.
        _deniedRole = node.Role == _deniedRole ? _deniedRole : null;
        if (IsRenewalNeeded() && _deniedRole is null)
        {
            Renew();
        }
    }

    /// <summary>The other managers accepted this manager. So its role is manager now.</summary>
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
            // The certificate of this node must belong to the new root. Otherwise this node and the other nodes would no longer trust each
            // other.
            issuer.Verify(current.Pair.CertificatePem, rootPem, mailbox.Time.GetUtcNow());
            _nextRoot = ByteString.Empty;
            Replace(current.WithRoot(issuer, rootPem));
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.Unauthenticated)
        {
            // The root has changed while this node was off. A new certificate belongs to the new root.
            _nextRoot = rootPem;
            if (!_renewing)
            {
                RenewNow();
            }
        }
        catch (Exception e)
        {
            // The application can replace the identity store, so any error is possible.
            HostingLog.RootNotTaken(logger, e.Message);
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

        // Timers support at most 49 days. A longer delay is divided into steps.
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

    // Timers do not notice a step of the clock.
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

            // Renew again after a delay in three cases: there is a new request, the certificate still has the old role because the role
            // changed a moment ago, or the clocks differ so much that the new certificate is already old.
            bool isOld = mailbox.Time.GetUtcNow() >= RenewalSchedule.GetLatest(renewed.NotBefore, renewed.NotAfter);
            _failures = isOld || IsRenewalNeeded() ? _failures + 1 : 0;
            if (isOld)
            {
                LogFailure("the new certificate is already old. Check the clocks of this machine and of the managers.");
            }
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            return;
        }
        catch (Exception e)
        {
            // The application can replace the identity store, so any error is possible. Without a new attempt, the certificate would
            // expire.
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
        HostingLog.NotRenewed(logger, credentials.Current!.NotAfter, GoDuration.Format(RenewalSchedule.RetryAfter(_failures)), reason);

    // The role can change twice during a renewal. With the certificate of a worker, a manager would delete its log, although the other
    // managers need its vote. And a manager that has forced a new cluster by mistake demotes all others, whose group still works.
    private bool IsOutdated(NodeCredentials renewed)
    {
        NodeRole current = credentials.Current!.Role;
        return renewed.Role != current && (_roleSinceRequest == current || (current == NodeRole.Manager && IsManagerInOwnLog()));
    }

    // Called before each call, because the managers can change during a renewal. This node's own manager can also be one of them.
    private string Pick()
    {
        IReadOnlyList<string> known = managers();
        return known[random.Next(known.Count)];
    }

    // The cluster can change its root during a renewal. The renewed certificate must not bring back the old root.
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
                HostingLog.RootNotTaken(logger, e.Message);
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
