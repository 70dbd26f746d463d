// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Reports custom resources for which this leader has no reconciler. Runs in its mailbox.</summary>
/// <remarks>
/// Watching resources would wake this check for every write to any resource kind, so it polls instead. Polling starts when the cluster's
/// first custom resource is created.
/// </remarks>
internal sealed partial class MissingReconcilerCheck : IReactor, IDisposable
{
    private const string FaultKey = "missing reconcilers";
    private const int MaxNamedKinds = 10;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private readonly ManagerContext _manager;
    private readonly ILogger _logger;
    private readonly MonotonicClock _clock;
    private readonly MailboxTimer _timer;
    private string _reported = "";

    public MissingReconcilerCheck(ManagerContext manager, Mailbox mailbox)
    {
        _manager = manager;
        _logger = manager.CreateLogger<SwarmManager>();
        _clock = new MonotonicClock(mailbox.Time);
        _timer = new MailboxTimer(mailbox, () => _clock.Now, Check);
    }

    public IReadOnlyCollection<ObjectKind> Kinds => [ObjectKind.Extension];

    public Task OnStateAsync(StoreView state, CancellationToken cancellationToken)
    {
        Check();
        return Task.CompletedTask;
    }

    public Task OnChangesAsync(IReadOnlyList<StoreChange> changes, StoreView state, CancellationToken cancellationToken) =>
        OnStateAsync(state, cancellationToken);

    public void Dispose()
    {
        _timer.Stop();
        _manager.Faults.Clear(FaultKey);
    }

    private void Check()
    {
        StoreView state = _manager.Writer.Committed;
        IEnumerable<string> missing = state
            .ResourcesByKind(CustomResourceData.StoredKind)
            .Select(static resource => CustomResourceData.Identify(resource).Kind)
            .Except(_manager.Options.Reconcilers.Keys);
        string kinds = string.Join(", ", missing.Order(StringComparer.Ordinal).Take(MaxNamedKinds));
        if (kinds.Length == 0)
        {
            _manager.Faults.Clear(FaultKey);
        }
        else if (kinds != _reported)
        {
            _manager.Faults.Set(FaultKey, $"the leader has no reconciler for {kinds}. Call AddReconciler on every manager");
            ReconcilerMissing(_logger, kinds);
        }

        _reported = kinds;
        _timer.Set(state.GetByName<Extension>(CustomResourceData.StoredKind) is null ? null : _clock.Now + Interval);
    }

    [LoggerMessage(
        EventId = 711,
        Level = LogLevel.Warning,
        Message = "The leader has no reconciler for {Kinds}, so those resources are waiting. Call AddReconciler on every manager"
    )]
    private static partial void ReconcilerMissing(ILogger logger, string kinds);
}
