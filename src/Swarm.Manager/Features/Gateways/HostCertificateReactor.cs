// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Persists the plan from <see cref="HostCertificatePlanner"/> and orders certificates one at a time as they become due. Scoped to one
/// leadership term and confined to its mailbox.
/// </summary>
internal sealed class HostCertificateReactor(
    StoreWriter writer,
    GatewayService gateways,
    OrderCertificate? order,
    GetRenewalInfo? getRenewalInfo,
    Mailbox mailbox,
    ILogger logger
) : IReactor, IAsyncDisposable
{
    // Wake up periodically, because timers do not follow system clock changes.
    private static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    private readonly HostCertificatePlanner _planner = new(canOrder: order is not null);
    private readonly RenewalInfoPoller? _poller = getRenewalInfo is null ? null : new(writer, getRenewalInfo, mailbox.Time, logger);
    private readonly CancellationTokenSource _stop = new();
    private Task _work = Task.CompletedTask;
    private Task _ordering = Task.CompletedTask;
    private Task _polling = Task.CompletedTask;
    private (string Host, string Authority, FailedOrder? Before, AcmeResult Result)? _outcome;
    private ITimer? _timer;
    private bool _mustReconcile;
    private bool _hasHosts;

    public IReadOnlyCollection<ObjectKind> Kinds => [ObjectKind.Service, ObjectKind.Secret, ObjectKind.Cluster];

    public Task OnStateAsync(StoreView state, CancellationToken cancellationToken)
    {
        gateways.Changed = () => mailbox.Post(Request);
        Request();
        return Task.CompletedTask;
    }

    public Task OnChangesAsync(IReadOnlyList<StoreChange> changes, StoreView state, CancellationToken cancellationToken)
    {
        static IEnumerable<KeyValuePair<string, string>> Labels(IStoreObject? o) =>
            PublishedService.GetLabels((o as Service)?.Spec?.Annotations);

        if (changes.Any(c => c.Subject is Service ? !Labels(c.Old).SequenceEqual(Labels(c.New)) : _hasHosts))
        {
            Request();
        }

        return Task.CompletedTask;
    }

    public async ValueTask DisposeAsync()
    {
        gateways.Changed = null;
        _stop.Cancel();
        await _work;
        await _ordering;
        await _polling;
        _timer?.Dispose();
        _stop.Dispose();
    }

    private static void Put(IStoreTransaction tx, HostStatus status)
    {
        string name = ManagerRecords.GetName(ManagerRecords.HostKind, status.Host);
        if (tx.GetByName<Resource>(name) is { } stored)
        {
            if (stored.Kind == ManagerRecords.HostKind)
            {
                tx.Update(stored.WithPayload(Payloads.Pack(status)));
                return;
            }

            // A user-created resource has our name. Remove it so that it cannot block renewal.
            tx.Remove<Resource>(stored.Id);
        }

        ManagedKinds.EnsureExists(tx, ManagerRecords.HostKind, "The state of each host name. Maintained by the managers.");
        tx.Create(
            new Resource
            {
                Id = tx.Ids.NewId(),
                Annotations = new Annotations { Name = name },
                Kind = ManagerRecords.HostKind,
                Payload = Payloads.Pack(status),
            }
        );
    }

    private static HostStatus? Find(IStoreReader state, string host) =>
        ManagerRecords.ReadHost(state.GetByName<Resource>(ManagerRecords.GetName(ManagerRecords.HostKind, host)));

    private void Request()
    {
        _mustReconcile = true;
        _work = _work.IsCompleted ? WorkAsync() : _work;
    }

    private async Task WorkAsync()
    {
        while (_mustReconcile && !_stop.IsCancellationRequested)
        {
            _mustReconcile = false;
            TimeSpan? wait = RetryDelay;
            try
            {
                await StoreOutcomeAsync();
                wait = await ReconcileAsync();
            }
            catch (Exception e) when (e is not (OperationCanceledException or SwarmException { Code: SwarmErrorCode.NotLeader }))
            {
                ManagerLog.WriteFailed(logger, "hosts", e);
            }
            catch (Exception)
            {
                // The leadership term is over.
            }

            _timer?.Dispose();
            _timer = wait is { } time ? mailbox.Time.CreateTimer(_ => mailbox.Post(Request), null, time, Timeout.InfiniteTimeSpan) : null;
        }
    }

    // Returns the delay until the next run, or null if there is nothing to do until something changes.
    private async Task<TimeSpan?> ReconcileAsync()
    {
        StoreView state = writer.Committed;
        DateTimeOffset now = mailbox.Time.GetUtcNow();
        List<HostStatus> plan = _planner.Plan(state, now, gateways.IsAnyConnected);
        _hasHosts = plan.Count > 0 || state.ByNamePrefix<Secret>(HostCertificateSecrets.Prefix).Any();
        foreach (HostStatus status in plan.Where(s => !s.Equals(Find(state, s.Host))))
        {
            // Don't overwrite a renewal request that arrived after planning. It triggers another pass.
            HostStatus? planned = Find(state, status.Host);
            await WriteAsync(tx =>
            {
                if (Equals(planned, Find(tx, status.Host)))
                {
                    Put(tx, status);
                }
            });
            if (_planner.HostsNeedingAcme.Contains(status.Host))
            {
                HostLog.CertificateNotOrdered(logger, status.Host, status.Problem);
            }
        }

        HashSet<string> names = [.. plan.Select(static s => ManagerRecords.GetName(ManagerRecords.HostKind, s.Host))];
        foreach (Resource old in state.ResourcesByKind(ManagerRecords.HostKind).Where(r => !names.Contains(r.Annotations.Name)))
        {
            await WriteAsync(tx => tx.Remove<Resource>(old.Id));
        }

        foreach (Secret old in _planner.FindUnused(state, plan, now))
        {
            await WriteAsync(tx => tx.Remove<Secret>(old.Id));
        }

        if (_poller is not null && _polling.IsCompleted)
        {
            _polling = _poller.PollAsync(plan, _stop.Token);
        }

        (HostStatus Status, DateTimeOffset At)? next = HostCertificatePlanner.FindNext(plan, now);
        TimeSpan wait = (next?.At - now) ?? MaxWait;
        if (order is not null && wait <= TimeSpan.Zero && _ordering.IsCompleted && _outcome is null)
        {
            var settings = AcmeSettings.Of(state.All<Cluster>().FirstOrDefault()?.Spec);
            if (state.GetByName<Secret>(HostCertificateSecrets.Account)?.Spec.Data.ToStringUtf8() is not { } key)
            {
                key = AcmeClient.CreateAccountKey();
                await WriteAsync(tx => HostCertificateSecrets.Put(tx, HostCertificateSecrets.Account, key, settings.Url));
            }

            // Record the attempt as failed until its outcome is stored, so that a new leader backs off before retrying.
            HostStatus due = next!.Value.Status;
            HostStatus attempt = due.Clone();
            attempt.Failure = HostCertificatePlanner.Fail(due.Failure, settings.Url, new AcmeResult("", due.Problem), now);
            await WriteAsync(tx => Put(tx, attempt));
            _ordering = OrderAsync(order, settings, key, due.Host, due.Failure);
        }

        // The extra millisecond below compensates for timers rounding down.
        if (!_hasHosts)
        {
            return null;
        }

        if (wait > TimeSpan.Zero && wait < MaxWait)
        {
            return wait + TimeSpan.FromMilliseconds(1);
        }

        return MaxWait;
    }

    private async Task OrderAsync(OrderCertificate order, AcmeSettings settings, string accountKey, string host, FailedOrder? before)
    {
        try
        {
            Secret? current = writer.Committed.GetByName<Secret>(HostCertificateSecrets.Prefix + host);
            string? replaces = HostCertificateSecrets.GetCertificateId(current, settings.Url);
            _outcome = (host, settings.Url, before, await order(settings, accountKey, host, replaces, mailbox.Time, _stop.Token));
            mailbox.Post(Request);
        }
        catch (OperationCanceledException)
        {
            // The next leader will place a new order.
        }
    }

    // Hold on to the outcome until it is stored, because every certificate counts against the CA's rate limits.
    private async Task StoreOutcomeAsync()
    {
        if (_outcome is not { } outcome)
        {
            return;
        }

        (string host, string authority, FailedOrder? before, AcmeResult result) = outcome;
        DateTimeOffset now = mailbox.Time.GetUtcNow();
        ValidityPeriod? validity = HostCertificateSecrets.ReadPem(result.Pem, host);
        string error;
        if (result.Error.Length > 0)
        {
            error = result.Error;
        }
        else if (validity is not { } valid)
        {
            error = "the CA returned a certificate that does not match the request";
        }
        else if (valid.RenewAt <= now || valid.Start - AcmeClient.MaxClockSkew >= now)
        {
            error =
                $"the new certificate is valid from {valid.Start:u} to {valid.End:u}, but the leader's clock shows {now:u}. "
                + "Check the managers' clocks";
        }
        else
        {
            error = "";
        }

        HostStatus? status = Find(writer.Committed, host);
        FailedOrder? failure =
            error.Length == 0 ? null : HostCertificatePlanner.Fail(before, authority, result with { Error = error }, now);
        status?.Failure = failure;
        status?.IsRenewalRequested &= failure is not null;
        await WriteAsync(tx =>
        {
            // A certificate with a suspicious validity period is better than none, but must not replace a valid one.
            if (
                validity is not null
                && (
                    failure is null
                    || HostCertificateSecrets.Read(tx.GetByName<Secret>(HostCertificateSecrets.Prefix + host), host)?.Contains(now) != true
                )
            )
            {
                HostCertificateSecrets.Put(tx, HostCertificateSecrets.Prefix + host, result.Pem, authority);
            }

            if (status is not null)
            {
                Put(tx, status);
            }
        });
        _outcome = null;
        if (failure is null)
        {
            _poller?.OnIssued(host);
            HostLog.CertificateIssued(logger, host, validity!.Value.End.ToString("u", CultureInfo.InvariantCulture));
        }
        else
        {
            HostLog.CertificateNotIssued(
                logger,
                host,
                error,
                failure.RetryAt.ToDateTimeOffset().ToString("u", CultureInfo.InvariantCulture)
            );
        }
    }

    private Task WriteAsync(Action<IStoreTransaction> write) => writer.SubmitAsync("hosts", write, _stop.Token);
}

/// <summary>
/// Log messages for host certificates. Event IDs and names are part of the public contract, so do not change existing ones.
/// </summary>
internal static partial class HostLog
{
    [LoggerMessage(
        EventId = 293,
        Level = LogLevel.Information,
        Message = "The CA suggests renewing the certificate for {Host} at {Time}{Explanation}"
    )]
    public static partial void RenewalSuggested(ILogger logger, string host, string time, string explanation);

    [LoggerMessage(
        EventId = 294,
        Level = LogLevel.Warning,
        Message = "Failed to ask the CA when to renew the certificate for {Host}: {Reason}. It is still renewed before it expires"
    )]
    public static partial void RenewalInfoUnavailable(ILogger logger, string host, string reason);

    [LoggerMessage(EventId = 295, Level = LogLevel.Information, Message = "Obtained a new certificate for {Host}, valid until {End}")]
    public static partial void CertificateIssued(ILogger logger, string host, string end);

    [LoggerMessage(
        EventId = 296,
        Level = LogLevel.Warning,
        Message = "Failed to obtain a certificate for {Host}: {Reason}. The next attempt is at {Next}"
    )]
    public static partial void CertificateNotIssued(ILogger logger, string host, string reason, string next);

    [LoggerMessage(EventId = 297, Level = LogLevel.Warning, Message = "{Host} needs a certificate, but {Reason}")]
    public static partial void CertificateNotOrdered(ILogger logger, string host, string reason);
}
