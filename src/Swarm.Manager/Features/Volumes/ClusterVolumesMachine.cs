// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using State = Swarm.Api.VolumePublishStatus.Types.State;

namespace Swarm.Manager;

/// <summary>
/// A deterministic state machine, with no clock or I/O, that plans storage plugin calls for cluster volumes. Calls are idempotent and
/// derived from stored state, so a new leader reissues any whose result wasn't recorded. Each volume has at most one call in flight, and
/// failures are retried with exponential backoff. Not thread-safe.
/// </summary>
internal sealed class ClusterVolumesMachine : ILeaderMachine
{
    private static readonly TimeSpan InitialRetryDelay = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromMinutes(1);

    private readonly TimerQueue<string> _timers = new();
    private readonly Dictionary<string, VolumeCall> _inFlight = new(StringComparer.Ordinal);
    private readonly Dictionary<VolumeAction, (int Attempts, DateTimeOffset Due)> _failed = [];
    private IStoreReader? _view;

    public IReadOnlyCollection<ObjectKind> Kinds => [ObjectKind.Volume];

    public DateTimeOffset? NextTimer => _timers.Next;

    public MachineOutputs Outputs { get; } = new();

    public void StartLeading(IStoreReader view, DateTimeOffset now)
    {
        StopLeading();
        _view = view;
        foreach (Volume volume in view.All<Volume>())
        {
            Check(volume.Id, now);
        }
    }

    public void StopLeading()
    {
        _view = null;
        _inFlight.Clear();
        _failed.Clear();
        _timers.Clear();
        Outputs.Clear();
    }

    public void OnChanges(IStoreReader view, IEnumerable<StoreChange> changes, DateTimeOffset now)
    {
        if (_view is null)
        {
            return;
        }

        _view = view;
        foreach (StoreChange change in changes)
        {
            if (change.Subject is Volume volume)
            {
                Check(volume.Id, now);
            }
        }
    }

    public void OnTimer(DateTimeOffset now)
    {
        while (_timers.TryTakeDue(now, out string volumeId))
        {
            Check(volumeId, now);
        }
    }

    /// <summary>Handles completion of a call, once its result has been written.</summary>
    /// <param name="call">The call. Calls from an earlier leadership term are ignored.</param>
    /// <param name="isDone">False if the call or the write failed.</param>
    public void OnCallCompleted(VolumeCall call, bool isDone, DateTimeOffset now)
    {
        VolumeAction action = call.Action;
        if (!ReferenceEquals(_inFlight.GetValueOrDefault(action.VolumeId), call))
        {
            return;
        }

        _inFlight.Remove(action.VolumeId);

        if (isDone)
        {
            _failed.Remove(action);
        }
        else
        {
            int attempts = _failed.GetValueOrDefault(action).Attempts + 1;
            _failed[action] = (attempts, now + ExponentialBackoff.GetDelay(InitialRetryDelay, MaxRetryDelay, attempts));
        }

        Check(action.VolumeId, now);
    }

    // Starts or schedules a volume's next call.
    private void Check(string volumeId, DateTimeOffset now)
    {
        if (_inFlight.ContainsKey(volumeId))
        {
            return;
        }

        _timers.Cancel(volumeId);
        if (_view!.Get<Volume>(volumeId) is not { } volume)
        {
            foreach (VolumeAction old in _failed.Keys.Where(a => a.VolumeId == volumeId).ToList())
            {
                _failed.Remove(old);
            }

            return;
        }

        foreach (VolumeAction action in Plan(volume))
        {
            if (_failed.TryGetValue(action, out (int Attempts, DateTimeOffset Due) failed) && failed.Due > now)
            {
                _timers.SetEarlier(volumeId, failed.Due);
                continue;
            }

            _timers.Cancel(volumeId);
            var call = new VolumeCall(action, volume, IdOf(action.NodeId, volume), ReadSecrets(volume));
            _inFlight.Add(volumeId, call);
            Outputs.Add(call);
            return;
        }
    }

    private IEnumerable<VolumeAction> Plan(Volume volume)
    {
        if (!volume.IsCreated())
        {
            return [new VolumeAction(VolumeActionKind.Create, volume.Id)];
        }

        if (volume.PublishStatus.Count == 0)
        {
            return volume.PendingDelete ? [new VolumeAction(VolumeActionKind.Delete, volume.Id)] : [];
        }

        return volume
            .PublishStatus.Where(s =>
                (s.State == State.PendingUnpublish && CanUnpublish(volume, s)) || (s.State == State.PendingPublish && CanPublish(volume, s))
            )
            .OrderByDescending(static s => s.State)
            .Select(s => new VolumeAction(
                s.State == State.PendingPublish ? VolumeActionKind.Publish : VolumeActionKind.Unpublish,
                volume.Id,
                s.NodeId
            ));
    }

    // Plugins refuse to attach a single-node volume that is still attached elsewhere.
    private static bool CanPublish(Volume volume, VolumePublishStatus status) =>
        volume.Spec?.AccessMode?.Scope == VolumeAccessMode.Types.Scope.MultiNode
        || volume.PublishStatus.All(s => s.NodeId == status.NodeId || s.State == State.PendingPublish);

    // If a removed node's plugin ID is unknown, the call detaches the volume from all nodes, so wait until no others are using it.
    private bool CanUnpublish(Volume volume, VolumePublishStatus status) =>
        IdOf(status.NodeId, volume).Length > 0
        || volume.PublishStatus.All(s =>
            s.State == State.PendingPublish || (s.State == State.PendingUnpublish && IdOf(s.NodeId, volume).Length == 0)
        );

    // The recorded ID outlives the node.
    private string IdOf(string nodeId, Volume volume) =>
        volume.FindStatus(nodeId)?.PublishContext.GetValueOrDefault(ClusterVolumes.PluginNodeIdKey)
        ?? _view!.Get<Node>(nodeId)?.Description?.CsiInfo.FirstOrDefault(info => info.PluginName == volume.Spec?.Driver?.Name)?.NodeId
        ?? "";

    private Dictionary<string, string> ReadSecrets(Volume volume)
    {
        var secrets = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (VolumeSecret secret in volume.Spec?.Secrets ?? [])
        {
            if (_view!.Get<Secret>(secret.Secret)?.Spec is { } spec)
            {
                secrets[secret.Key] = spec.Data.ToStringUtf8();
            }
        }

        return secrets;
    }
}

/// <summary>
/// A plugin call requested by <see cref="ClusterVolumesMachine"/>. <see cref="VolumeManager"/> executes it, stores the result and reports
/// completion.
/// </summary>
/// <param name="Action">The operation to perform.</param>
/// <param name="PluginNodeId">The plugin's ID for the node, or empty if unknown.</param>
/// <param name="Secrets">The secrets that the plugin needs.</param>
internal sealed record VolumeCall(VolumeAction Action, Volume Volume, string PluginNodeId, IReadOnlyDictionary<string, string> Secrets)
    : MachineOutput;

/// <summary>A call to a storage plugin's CSI controller service.</summary>
/// <param name="Kind">The kind of call.</param>
/// <param name="VolumeId">The ID of the volume object.</param>
/// <param name="NodeId">The node ID, or empty if the call doesn't involve a node.</param>
internal sealed record VolumeAction(VolumeActionKind Kind, string VolumeId, string NodeId = "");

/// <summary>The operations of a storage plugin's CSI controller service.</summary>
internal enum VolumeActionKind
{
    Create,

    /// <summary>Attach the volume to a node.</summary>
    Publish,

    /// <summary>Detach the volume from a node.</summary>
    Unpublish,

    Delete,
}
