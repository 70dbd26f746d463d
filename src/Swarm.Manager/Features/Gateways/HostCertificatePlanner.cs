// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using Source = Swarm.Api.Ext.HostStatus.Types.Source;

namespace Swarm.Manager;

/// <summary>
/// Chooses each host name's certificate and schedules the next order. Deterministic and not thread-safe. It holds only cached data, so a
/// new leader can resume from the store.
/// </summary>
/// <param name="canOrder">Whether this manager has an ACME client.</param>
internal sealed class HostCertificatePlanner(bool canOrder)
{
    /// <summary>The problem reported when a host name needs a certificate but no gateway is connected.</summary>
    public const string NoGateway =
        "no gateway is connected to the leader: start swarmd with --gateway on a node, or call AddSwarmGateway()";

    /// <summary>The problem reported when a host name needs a certificate but the leader has no ACME client.</summary>
    public const string NoAcmeClient = "the leader can't order certificates: call AddAutomaticHttps() on every manager";

    private const int MaxHourlyAttempts = 50;

    // Let's Encrypt allows five failed challenges per name per hour. The first delay is short in case a gateway simply crashed.
    private static readonly TimeSpan[] RetryDelays =
    [
        TimeSpan.FromSeconds(5),
        TimeSpan.FromMinutes(1),
        TimeSpan.FromMinutes(5),
        TimeSpan.FromMinutes(15),
        TimeSpan.FromHours(1),
    ];

    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromDays(8);
    private static readonly TimeSpan MaxPause = TimeSpan.FromMinutes(15);
    private static readonly TimeSpan ExpiryWarning = TimeSpan.FromDays(14);

    // Parsed certificates. Each plan carries over only the entries it uses, which evicts the rest. Stored secrets are immutable, so
    // reference equality is enough to validate an entry.
    private Dictionary<string, (Secret Secret, ValidityPeriod? Validity)> _previousCache = new(StringComparer.Ordinal);
    private Dictionary<string, (Secret Secret, ValidityPeriod? Validity)> _cache = new(StringComparer.Ordinal);

    /// <summary>Gets the host names in the last plan whose problem is <see cref="NoAcmeClient"/>.</summary>
    public HashSet<string> HostsNeedingAcme { get; } = new(StringComparer.Ordinal);

    /// <summary>Creates the failure record for an order, including when to retry.</summary>
    /// <param name="before">The previous failure, if any.</param>
    /// <param name="caUrl">The CA's directory URL.</param>
    /// <param name="result">The result of the failed order.</param>
    public static FailedOrder Fail(FailedOrder? before, string caUrl, AcmeResult result, DateTimeOffset now)
    {
        uint count = (before?.Count ?? 0) + 1;
        TimeSpan delay = count > MaxHourlyAttempts ? TimeSpan.FromDays(1) : RetryDelays[Math.Min(count, RetryDelays.Length) - 1];
        if (result.RetryAfter > MaxRetryDelay)
        {
            delay = MaxRetryDelay;
        }
        else if (result.RetryAfter > delay)
        {
            delay = result.RetryAfter;
        }

        return new FailedOrder
        {
            Authority = caUrl,
            Reason = result.Error,
            IsRateLimit = result.IsRateLimit,
            Count = count,
            FailedAt = now.ToTimestamp(),
            RetryAt = (now + delay).ToTimestamp(),
        };
    }

    /// <summary>Returns the next order in a plan, or null if none is scheduled.</summary>
    /// <remarks>A rate limit may apply to one name or to all of them, so other names also back off, for up to 15 minutes.</remarks>
    public static (HostStatus Status, DateTimeOffset At)? FindNext(IReadOnlyList<HostStatus> plan, DateTimeOffset now)
    {
        if (plan.Where(static s => s.NextAttemptAt is not null).MinBy(static s => s.NextAttemptAt.ToTime()) is not { } next)
        {
            return null;
        }

        DateTimeOffset attemptAt = next.NextAttemptAt.ToDateTimeOffset();
        foreach (HostStatus status in plan)
        {
            if (status.Failure is not { IsRateLimit: true } failure || !IsPlausible(failure, now))
            {
                continue;
            }

            DateTimeOffset retryAt = failure.RetryAt.ToDateTimeOffset();
            DateTimeOffset maxPauseEnd = failure.FailedAt.ToDateTimeOffset() + MaxPause;
            DateTimeOffset pauseEnd = retryAt < maxPauseEnd ? retryAt : maxPauseEnd;
            if (pauseEnd > attemptAt)
            {
                attemptAt = pauseEnd;
            }
        }

        return (next, attemptAt);
    }

    /// <summary>
    /// Computes the status of every host name. An order is due once its <see cref="HostStatus.NextAttemptAt"/> is reached.
    /// </summary>
    /// <returns>The statuses, ordered by host name.</returns>
    public List<HostStatus> Plan(IStoreReader state, DateTimeOffset now, bool hasGateway)
    {
        HostsNeedingAcme.Clear();
        _previousCache = _cache;
        _cache = new(StringComparer.Ordinal);
        string caUrl = AcmeSettings.Of(state.All<Cluster>().FirstOrDefault()?.Spec).Url;
        var plan = new List<HostStatus>();
        IEnumerable<IGrouping<string, PublishedService>> servicesByHost = PublishedService
            .ReadAll(state.All<Service>())
            .SelectMany(static s => s.GetHosts(), static (service, host) => (service, host))
            .GroupBy(static p => p.host, static p => p.service, StringComparer.Ordinal)
            .OrderBy(static g => g.Key, StringComparer.Ordinal);
        foreach (IGrouping<string, PublishedService> services in servicesByHost)
        {
            var status = new HostStatus { Host = services.Key, Services = { services.Select(static s => s.Name) } };
            HostStatus? stored = ManagerRecords.ReadHost(
                state.GetByName<Resource>(ManagerRecords.GetName(ManagerRecords.HostKind, status.Host))
            );
            string? own = services.Select(static s => s.Certificate).FirstOrDefault(static c => c is not null);
            if (own is null)
            {
                status.Source = Source.Automatic;
            }
            else if (own == GatewayLabels.NoCertificate)
            {
                status.Source = Source.None;
            }
            else
            {
                status.Source = Source.Own;
            }

            plan.Add(status);
            if (status.Source == Source.None)
            {
                continue;
            }

            Secret? secret = own is null
                ? state.GetByName<Secret>(HostCertificateSecrets.Prefix + status.Host)
                : HostCertificateSecrets.FindUserProvided(state, own);
            ValidityPeriod? validity = Use(status, secret);
            if (own is null)
            {
                // When the CA changes, keep serving the old certificate until the new one is issued.
                PlanOrder(status, stored, HostCertificateSecrets.GetCaUrl(secret) == caUrl ? validity : null, caUrl, now, hasGateway);
            }
            else if (validity is not { } valid)
            {
                status.Problem = HostCertificateSecrets.DescribeUnusable(secret, own, status.Host);
            }
            else if (now < valid.Start)
            {
                status.Problem =
                    $"the certificate is not valid until {valid.Start:u}: wait, or replace it with 'swarmctl secret update {own} FILE'";
            }
            else if (valid.End - ExpiryWarning < now && valid.RenewAt < now)
            {
                status.Problem = $"the certificate is valid only until {valid.End:u}: replace it with 'swarmctl secret update {own} FILE'";
            }

            bool isValidNow = validity?.Contains(now) == true;
            if (isValidNow || stored is null || stored.SecretId.Length == 0)
            {
                continue;
            }

            // Keep serving the current certificate if there is no replacement, or if it is valid now and the replacement is not.
            Secret? served = state.Get<Secret>(stored.SecretId);
            if (served is not null && (validity is null || Read(served, status.Host)?.Contains(now) == true))
            {
                Use(status, served);
            }
        }

        return plan;
    }

    /// <summary>
    /// Finds expired certificates that the plan does not use. Unexpired ones are kept for later deployments, because CAs rate-limit
    /// issuance per name.
    /// </summary>
    public List<Secret> FindUnused(IStoreReader state, IEnumerable<HostStatus> plan, DateTimeOffset now)
    {
        HashSet<string> used = [.. plan.Select(static s => s.SecretId)];
        var unused = new List<Secret>();
        foreach (Secret secret in state.ByNamePrefix<Secret>(HostCertificateSecrets.Prefix))
        {
            if (!secret.Internal || used.Contains(secret.Id))
            {
                continue;
            }

            string host = secret.Spec.Annotations.Name[HostCertificateSecrets.Prefix.Length..];
            ValidityPeriod? validity = Read(secret, host);
            if (validity is null || validity.Value.End <= now)
            {
                unused.Add(secret);
            }
        }

        return unused;
    }

    private void PlanOrder(
        HostStatus status,
        HostStatus? stored,
        ValidityPeriod? validity,
        string caUrl,
        DateTimeOffset now,
        bool hasGateway
    )
    {
        status.IsRenewalRequested = stored?.IsRenewalRequested == true;

        // A future-dated certificate means the clock is wrong and renewal would come too late. Ordering now surfaces the problem.
        if (!status.IsRenewalRequested && validity is { } valid && now < valid.RenewAt && now > valid.Start - AcmeClient.MaxClockSkew)
        {
            status.NextAttemptAt = valid.RenewAt.ToTimestamp();
            return;
        }

        status.Failure = stored?.Failure?.Authority == caUrl ? stored.Failure : null;
        string? obstacle = FindIneligibilityReason(status.Host, caUrl);
        if (obstacle is null && !hasGateway)
        {
            obstacle = NoGateway;
        }

        if (obstacle is null && !canOrder)
        {
            obstacle = NoAcmeClient;
            HostsNeedingAcme.Add(status.Host);
        }

        status.Problem = obstacle ?? status.Failure?.Reason ?? "";
        if (obstacle is null)
        {
            if (status.Failure is { } failure && IsPlausible(failure, now))
            {
                status.NextAttemptAt = failure.RetryAt;
            }
            else if (stored?.NextAttemptAt.ToTime() <= now)
            {
                // Keep the original time for an order that is already due, so that the status is stable across plans.
                status.NextAttemptAt = stored!.NextAttemptAt;
            }
            else
            {
                status.NextAttemptAt = now.ToTimestamp();
            }
        }
    }

    // A future-dated failure must have been recorded with an incorrect clock.
    private static bool IsPlausible(FailedOrder failure, DateTimeOffset now) => failure.FailedAt.ToTime() < now + AcmeClient.MaxClockSkew;

    private static string? FindIneligibilityReason(string host, string caUrl)
    {
        const string Advice =
            $"Set the label {GatewayLabels.Certificate} to a secret with your own certificate, or to {GatewayLabels.NoCertificate}";
        if (host.StartsWith('*') || IPAddress.TryParse(host, out _))
        {
            return $"the cluster does not request certificates for wildcard names or IP addresses. {Advice}";
        }

        if (PublishedService.IsPrivateName(host) && caUrl == AcmeSettings.LetsEncrypt)
        {
            return $"Let's Encrypt does not issue certificates for private or example domains. {Advice}";
        }

        return null;
    }

    private ValidityPeriod? Use(HostStatus status, Secret? secret)
    {
        ValidityPeriod? validity = secret is null ? null : Read(secret, status.Host);
        status.SecretId = validity is null ? "" : secret!.Id;
        status.ExpiresAt = validity?.End.ToTimestamp();
        return validity;
    }

    private ValidityPeriod? Read(Secret secret, string host)
    {
        string key = $"{secret.Id} {host}";
        if (!_previousCache.TryGetValue(key, out var entry) || !ReferenceEquals(entry.Secret, secret))
        {
            entry = (secret, HostCertificateSecrets.Read(secret, host));
        }

        _cache[key] = entry;
        return entry.Validity;
    }
}
