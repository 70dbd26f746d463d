// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>What the leader's work on snapshots shares. Apart from the store, use it only in the switchboard's mailbox.</summary>
internal sealed class SnapshotContext(BuiltInContext manager)
{
    private static readonly TimeSpan MinPollInterval = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan MaxPollInterval = TimeSpan.FromMilliseconds(250);

    private readonly Dictionary<string, int> _pinned = new(StringComparer.Ordinal);

    public BuiltInContext Manager => manager;

    public Mailbox Mailbox => manager.Nodes.Mailbox;

    public StoreView State => manager.Writer.Committed;

    public NodeDataClient Nodes { get; } = new(manager);

    public VolumeRemoval Removal { get; } = new(manager.Writer, manager.Group, manager.Nodes, manager.Time);

    /// <summary>Gets the turns for writing and deleting each volume.</summary>
    public KeyedLimit Volumes { get; } = new(1);

    /// <summary>Gets the layers that work in progress needs, although no record may name them.</summary>
    public IEnumerable<string> PinnedLayers => _pinned.Keys;

    /// <summary>Gets the progress of this leader's operations, by ID.</summary>
    public Dictionary<string, (long Done, long Total)> Progress { get; } = new(StringComparer.Ordinal);

    /// <summary>Gets the copies of images that snapshots in progress will name. Thread-safe, because transactions read it.</summary>
    public ImmutableList<string> ImagesInUse
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    } = [];

    private ManagerFeature Sandboxes => field ??= manager.Admission.Kinds.Features.OfType<SandboxFeature>().Single();

    public Pins Pin() => new(this);

    /// <summary>Runs a transaction, unless the token is canceled first, and waits until it and all earlier ones are committed.</summary>
    public Task UpdateAsync(string name, Action<IStoreTransaction> update, CancellationToken cancellationToken) =>
        manager.Writer.SubmitAsync(
            name,
            tx =>
            {
                // The work has let go of its layers.
                if (cancellationToken.IsCancellationRequested)
                {
                    throw new SwarmException(SwarmErrorCode.Aborted, "the operation was canceled");
                }

                update(tx);
            },
            cancellationToken
        );

    /// <summary>Applies the rules for runs and sandboxes to a transaction's tasks.</summary>
    public IStoreTransaction Admit(IStoreTransaction tx) => new AdmittedTransaction(tx, manager.Admission, Sandboxes);

    public void Add(IStoreTransaction tx, SnapshotRecord snapshot)
    {
        manager.Admission.Kinds.Define(tx, SnapshotRecords.Kind, Sandboxes);
        SnapshotRecords.Save(tx, snapshot);
    }

    /// <summary>Waits until the committed state meets a condition. The condition may throw to give up.</summary>
    public async Task UntilAsync(Func<StoreView, bool> isDone, CancellationToken cancellationToken)
    {
        long started = Mailbox.Time.GetTimestamp();
        while (!isDone(State))
        {
            long ticks = Math.Clamp(Mailbox.Time.GetElapsedTime(started).Ticks / 20, MinPollInterval.Ticks, MaxPollInterval.Ticks);
            await Task.Delay(TimeSpan.FromTicks(ticks), Mailbox.Time, cancellationToken);
        }
    }

    /// <summary>Keeps layers from being collected until it is disposed.</summary>
    internal sealed class Pins(SnapshotContext context) : IDisposable
    {
        private readonly List<string> _ids = [];
        private string? _image;

        public void AddImage(string recordId)
        {
            _image = recordId;
            context.ImagesInUse = context.ImagesInUse.Add(recordId);
        }

        public void Add(SnapshotRecord? snapshot)
        {
            foreach (Layer layer in snapshot is null ? [] : SnapshotRecords.GetLayers(snapshot))
            {
                Add(layer);
            }
        }

        /// <summary>Gives a new layer its ID and its key.</summary>
        public Layer Create()
        {
            IIdGenerator ids = context.Manager.Ids;
            byte[] key = SHA256.HashData(Encoding.ASCII.GetBytes(ids.NewId() + ids.NewId()));
            var layer = new Layer { Id = ids.NewId(), Key = ByteString.CopyFrom(key) };
            Add(layer);
            return layer;
        }

        public void Dispose()
        {
            foreach (string id in _ids)
            {
                if (--context._pinned[id] == 0)
                {
                    context._pinned.Remove(id);
                }
            }

            _ids.Clear();
            context.ImagesInUse = _image is null ? context.ImagesInUse : context.ImagesInUse.Remove(_image);
            _image = null;
        }

        private void Add(Layer layer)
        {
            _ids.Add(layer.Id);
            context._pinned[layer.Id] = context._pinned.GetValueOrDefault(layer.Id) + 1;
        }
    }
}
