// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Periodically asks the CA when to renew each certificate (RFC 9773), which is how the cluster learns of a revocation. The answer is
/// stored with the certificate, where <see cref="HostCertificatePlanner"/> finds it. Scoped to one leadership term and confined to its
/// mailbox.
/// </summary>
internal sealed class RenewalInfoPoller(StoreWriter writer, GetRenewalInfo getInfo, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan MinInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan DefaultInterval = TimeSpan.FromHours(6);
    private static readonly TimeSpan MaxInterval = TimeSpan.FromDays(1);

    // Keeps a CA that declares every new certificate due from causing an order every minute.
    private static readonly TimeSpan PauseAfterRenewal = TimeSpan.FromHours(1);

    private readonly Dictionary<string, (DateTimeOffset Next, int Failures)> _hosts = new(StringComparer.Ordinal);

    /// <summary>Call this when a host name has a new certificate.</summary>
    public void OnIssued(string host)
    {
        if (_hosts.ContainsKey(host))
        {
            _hosts[host] = (time.GetUtcNow() + PauseAfterRenewal, 0);
        }
    }

    /// <summary>Asks about the certificates whose turn has come, one at a time. Never throws.</summary>
    public async Task PollAsync(IReadOnlyList<HostStatus> plan, CancellationToken stop)
    {
        string[] hosts = [.. plan.Where(static s => s.Source == HostStatus.Types.Source.Automatic).Select(static s => s.Host)];
        foreach (string removed in _hosts.Keys.Except(hosts).ToList())
        {
            _hosts.Remove(removed);
        }

        try
        {
            foreach (string host in hosts.Where(IsDue))
            {
                await PollAsync(host, stop);
            }
        }
        catch (Exception e) when (e is not (OperationCanceledException or SwarmException { Code: SwarmErrorCode.NotLeader }))
        {
            ManagerLog.WriteFailed(logger, "hosts", e);
        }
        catch (Exception)
        {
            // The leadership term is over.
        }
    }

    private static TimeSpan GetInterval(RenewalInfo info, int failures)
    {
        if (info.RetryAfter > TimeSpan.Zero)
        {
            return TimeSpan.FromTicks(Math.Clamp(info.RetryAfter.Ticks, MinInterval.Ticks, MaxInterval.Ticks));
        }

        return info.IsTransient ? ExponentialBackoff.GetDelay(MinInterval, DefaultInterval, failures) : DefaultInterval;
    }

    // A time further ahead than any interval was computed with an incorrect clock.
    private bool IsDue(string host)
    {
        TimeSpan wait = _hosts.GetValueOrDefault(host).Next - time.GetUtcNow();
        return wait <= TimeSpan.Zero || wait > MaxInterval;
    }

    private async Task PollAsync(string host, CancellationToken stop)
    {
        StoreView state = writer.Committed;
        var settings = AcmeSettings.Of(state.All<Cluster>().FirstOrDefault()?.Spec);
        Secret? secret = state.GetByName<Secret>(HostCertificateSecrets.Prefix + host);
        if (HostCertificateSecrets.GetCertificateId(secret, settings.Url) is not { } id)
        {
            return;
        }

        // The RFC forbids asking about an expired certificate.
        if (HostCertificateSecrets.Read(secret, host) is not { } validity || validity.End <= time.GetUtcNow())
        {
            return;
        }

        RenewalInfo info = await getInfo(settings, id, time, stop);
        if (info.PickTime(id) is { } renewAt && renewAt != validity.SuggestedRenewal)
        {
            await writer.SubmitAsync("hosts", tx => HostCertificateSecrets.SuggestRenewal(tx, secret!, renewAt), stop);
            string explanation = info.Explanation.Length > 0 ? $". See {info.Explanation}" : "";
            HostLog.RenewalSuggested(logger, host, renewAt.ToString("u", CultureInfo.InvariantCulture), explanation);
        }

        int failures = info.Error.Length > 0 ? _hosts.GetValueOrDefault(host).Failures + 1 : 0;
        _hosts[host] = (time.GetUtcNow() + GetInterval(info, failures), failures);
        if (failures == 1)
        {
            HostLog.RenewalInfoUnavailable(logger, host, info.Error);
        }
    }
}
