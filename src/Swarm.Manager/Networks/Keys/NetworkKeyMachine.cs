// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The deterministic state machine that decides when the network keys change. A cluster without all keys gets them immediately. After that,
/// the oldest keys are replaced regularly, measured from the start of the leadership term. Not thread-safe.
/// </summary>
/// <param name="interval">The time between two changes.</param>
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

/// <summary>A write that renews the network keys. If the keys have changed since the decision, it does nothing.</summary>
/// <param name="ClusterId">The id of the cluster.</param>
/// <param name="Clock">The Lamport clock of the keys at the time of the decision.</param>
/// <param name="ReplacesOldest">True to replace the oldest keys. False to add only missing keys.</param>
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
