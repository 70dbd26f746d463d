// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store.Internal;
using Swarm.Store.Tables;

namespace Swarm.Store.Writer;

/// <summary>The leader's uncommitted state (Head) and the transaction currently running against it.</summary>
/// <remarks>
/// Rollback undoes writes in reverse order. Restoring an earlier root instead would require freezing before every transaction, so tree
/// nodes would be copied once per transaction rather than once per entry.
/// </remarks>
internal sealed class StoreTransaction : StoreReader, IStoreTransaction
{
    // ID suffixes keep ascending across leaders as long as entries average at most this many new objects. Beyond that, new objects
    // interleave with older ones at a small performance cost.
    private const ulong IdsPerEntry = 1_000;

    private readonly RootEditor _editor;
    private readonly MutationGuard? _guard;
    private readonly ChangeRecorder _changes = new();
    private readonly List<(IStoreObject? Old, IStoreObject? New)> _written = [];

    // Resources to pack when the entry is complete. Until then, version checks rely on their reference identity.
    private readonly List<string> _unpacked = [];
    private bool _running;
    private bool _keepsTasks;
    private bool _entryHasUpdates;
    private ObjectVersion _version = new();
    private Timestamp _now = new();
    private RandomStream _stream;
    private SeededRandom? _random;
    private OrderedIdGenerator? _ids;
    private ulong _nextId;

    public StoreTransaction(StoreView start, MutationGuard? guard)
    {
        _editor = new(start.Root);
        _guard = guard;
        _nextId = start.Index * IdsPerEntry;
        BeginEntry(start.Index + 1);
    }

    public override ulong Index => _entryHasUpdates || _changes.Count > 0 ? EntryIndex : EntryIndex - 1;

    public ulong EntryIndex { get; private set; }

    public Timestamp Now => EnsureRunning()._now;

    // Created lazily, since most transactions don't use it.
    public SeededRandom Random => EnsureRunning()._random ??= _stream.Open();

    public IIdGenerator Ids => EnsureRunning()._ids ??= new(Random, _nextId);

    private protected override StoreRoot Current => _editor.Current;

    /// <summary>Starts a new entry. All later writes belong to it.</summary>
    /// <returns>The state after the previous entry.</returns>
    public StoreRoot BeginEntry(ulong index)
    {
        foreach (string id in _unpacked)
        {
            if (_editor.Current.Table(ObjectKind.Resource).Objects.TryGet(new(id), out object? value) && value is Resource resource)
            {
                _editor.Put(resource, resource);
            }
        }

        _unpacked.Clear();
        EntryIndex = index;
        _version = new() { Index = index };
        _entryHasUpdates = false;
        return _editor.Freeze();
    }

    /// <summary>Starts a transaction.</summary>
    /// <param name="now">The time of the turn.</param>
    /// <param name="random">The transaction's random number stream.</param>
    /// <param name="keepsTasks">
    /// Whether the store may take ownership of written tasks instead of copying them. If so, the caller must not reuse them.
    /// </param>
    public void BeginUpdate(Timestamp now, RandomStream random, bool keepsTasks)
    {
        if (_running)
        {
            throw new InvalidOperationException("A transaction is already running. Transactions cannot be nested.");
        }

        _written.Clear();
        _now = now;
        _stream = random;
        _random = null;
        _ids = null;
        _keepsTasks = keepsTasks;
        _running = true;
    }

    /// <summary>Ends the transaction.</summary>
    /// <returns>
    /// The changes. The list is valid until the next transaction ends. Call <see cref="CommitUpdate"/> to keep the changes, or
    /// <see cref="RollBackUpdate"/> to undo them.
    /// </returns>
    public List<StoreChange> EndUpdate()
    {
        _running = false;
        return _changes.Take();
    }

    public void CommitUpdate(List<StoreChange> changes)
    {
        _entryHasUpdates = true;
        _nextId = _ids?.Next ?? _nextId;
        _written.Clear();
        if (_guard is not null)
        {
            changes.ForEach(c => _guard.CheckChange(c));
        }
    }

    public void RollBackUpdate()
    {
        _running = false;
        _changes.Take();
        for (int i = _written.Count - 1; i >= 0; i--)
        {
            (IStoreObject? old, IStoreObject? written) = _written[i];
            _editor.Put(written, old, packs: false);
            if (_keepsTasks && written is ClusterTask task)
            {
                task.Meta = old?.Meta; // The transaction may rerun and write the same task.
            }
        }

        _written.Clear();
    }

    public void Create<T>(T o)
        where T : class, IStoreObject => Add(o, _now);

    public void Restore<T>(T o)
        where T : class, IStoreObject => Add(o, o?.Meta?.CreatedAt ?? _now);

    public void Update<T>(T o)
        where T : class, IStoreObject
    {
        ArgumentNullException.ThrowIfNull(o);
        EnsureRunning();
        IStoreObject old = StoreRules.GetStored(_editor.Current, o.Kind, o.Id);
        CheckSequence(old, o);
        StoreRules.CheckUpdate(_editor.Current, old, o);
        if (old is Extension extension && !StoreRules.HasSameUniqueKey(old, o))
        {
            StoreRules.CheckNotInUse(this, extension);
        }

        Meta meta = old.Meta!.ShallowCopy();
        meta.Version = _version;
        meta.UpdatedAt = _now;
        Put(ChangeAction.Update, old, ReferenceEquals(o, old) ? o.WithMeta(meta) : Stamp(o, meta));
    }

    public void Remove<T>(string id)
        where T : class, IStoreObject
    {
        EnsureRunning();
        IStoreObject old = StoreRules.GetStored(_editor.Current, ObjectKinds.Of<T>(), id);
        if (old is Extension extension)
        {
            StoreRules.CheckNotInUse(this, extension);
        }

        Put(ChangeAction.Remove, old, null);
    }

    private protected override bool IsEditable => true;

    private protected override StoreRoot Freeze() => _editor.Freeze();

    // All writes in an entry share one version, so use Meta reference equality to detect stale objects within the entry.
    private void CheckSequence(IStoreObject old, IStoreObject o)
    {
        ulong stored = old.Meta?.Version?.Index ?? 0;
        if (o.Meta is null || (o.Meta.Version?.Index ?? 0) != stored || (stored == EntryIndex && !ReferenceEquals(o.Meta, old.Meta)))
        {
            throw new SwarmException(SwarmErrorCode.OutOfSequence, SwarmKitTexts.OutOfSequence);
        }
    }

    private void Add(IStoreObject? o, Timestamp createdAt)
    {
        ArgumentNullException.ThrowIfNull(o);
        EnsureRunning();
        StoreRules.CheckCreate(_editor.Current, o);
        Meta meta = o.Meta?.ShallowCopy() ?? new();
        meta.Version = _version;
        meta.CreatedAt = createdAt;
        meta.UpdatedAt = _now;
        Put(ChangeAction.Create, null, o.Meta is null ? Stamp(o, meta) : o.WithMeta(meta));
    }

    // Avoid copying tasks. Controllers write each new task several times, so the copies would be expensive.
    private IStoreObject Stamp(IStoreObject o, Meta meta)
    {
        if (_keepsTasks && o is ClusterTask task)
        {
            task.Meta = meta;
            return task;
        }

        return o.WithMeta(meta);
    }

    private void Put(ChangeAction action, IStoreObject? old, IStoreObject? @new)
    {
        _editor.Put(old, @new, packs: false);
        if ((@new ?? old) is Resource resource)
        {
            _unpacked.Add(resource.Id);
        }

        _written.Add((old, @new));
        _changes.Add(new(action, old, @new));
    }

    private StoreTransaction EnsureRunning() =>
        _running ? this : throw new InvalidOperationException("No transaction is running. Use TryUpdate or SubmitAsync to write.");
}

/// <summary>Generates object IDs with ascending numeric suffixes. See <see cref="Trees.IdKey"/>.</summary>
/// <param name="random">The transaction's random number stream.</param>
/// <param name="next">The suffix of the first ID.</param>
internal sealed class OrderedIdGenerator(SeededRandom random, ulong next) : IIdGenerator
{
    /// <summary>The suffix of the next ID.</summary>
    public ulong Next { get; private set; } = next;

    public string NewId()
    {
        Span<byte> bytes = stackalloc byte[SwarmId.RandomBytes];
        random.NextBytes(bytes);
        return SwarmId.Format(bytes, Next++);
    }
}

/// <summary>The seed of a random number stream, which lets a rerun transaction replay the same sequence.</summary>
internal readonly record struct RandomStream(ulong Seed, ulong? Number = null)
{
    public SeededRandom Open() => Number is { } number ? new(Seed, number) : new(Seed);
}
