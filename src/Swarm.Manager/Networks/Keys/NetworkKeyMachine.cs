// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The deterministic state machine that schedules network key rotation. Missing keys are created immediately. After that, the oldest keys
/// are replaced at a fixed interval, measured from the start of the leadership term. Not thread-safe.
/// </summary>
/// <param name="interval">The rotation interval.</param>
/// <param name="retryDelay">The delay after a failed write.</param>
internal sealed class NetworkKeyMachine(TimeSpan interval, TimeSpan retryDelay) : ILeaderMachine
{
    private Cluster? _cluster;
    private DateTimeOffset? _due;
    private bool _isLeader;
    private bool _isWriting;

    public IReadOnlyCollection<ObjectKind> Kinds => [ObjectKind.Cluster];

    public DateTimeOffset? NextTimer => _isWriting ? null : _due;

    public MachineOutputs Outputs { get; } = new();

    public void StartLeading(IStoreReader view, DateTimeOffset now)
    {
        StopLeading();
        _isLeader = true;
        SetCluster(view, now);
    }

    public void StopLeading()
    {
        _isLeader = false;
        _isWriting = false;
        _due = null;
        Outputs.Clear();
    }

    public void OnChanges(IStoreReader view, IEnumerable<StoreChange> changes, DateTimeOffset now) => SetCluster(view, now);

    public void OnTimer(DateTimeOffset now)
    {
        if (_due <= now && _cluster is not null && !_isWriting)
        {
            Write(_cluster);
        }
    }

    /// <summary>Processes the result of a write.</summary>
    /// <param name="isWritten">False if the write failed.</param>
    public void OnWritten(bool isWritten, DateTimeOffset now)
    {
        if (_isWriting)
        {
            _isWriting = false;
            _due = now + (isWritten ? interval : retryDelay);
        }
    }

    private void SetCluster(IStoreReader view, DateTimeOffset now)
    {
        _cluster = view.All<Cluster>().FirstOrDefault();
        if (!_isLeader || _cluster is null || _due is not null || _isWriting)
        {
            return;
        }

        if (NetworkKeyRing.IsComplete(_cluster))
        {
            _due = now + interval;
        }
        else
        {
            Write(_cluster);
        }
    }

    private void Write(Cluster cluster)
    {
        _isWriting = true;
        Outputs.Add(new NetworkKeyChange(cluster.Id, cluster.EncryptionKeyLamportClock, NetworkKeyRing.IsComplete(cluster)));
    }
}

/// <summary>A write that renews the network keys. It is a no-op if the keys have changed since it was planned.</summary>
/// <param name="ClusterId">The cluster ID.</param>
/// <param name="Clock">The keys' Lamport clock when the write was planned.</param>
/// <param name="ReplacesOldest">True to replace the oldest keys; false to only add missing ones.</param>
internal sealed record NetworkKeyChange(string ClusterId, ulong Clock, bool ReplacesOldest) : MachineOutput
{
    /// <summary>Writes the keys.</summary>
    public void Apply(IStoreTransaction tx, IReadOnlyList<ByteString> secrets)
    {
        if (tx.Get<Cluster>(ClusterId) is { } cluster && cluster.EncryptionKeyLamportClock == Clock)
        {
            tx.Update(NetworkKeyRing.Renew(cluster, secrets, ReplacesOldest));
        }
    }
}
