// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store.Trees;

namespace Swarm.Store.Tables;

/// <summary>A copy-on-write table. Only the owner that created it can mutate it.</summary>
internal sealed class TableState
{
    private const int MaxShapes = 64;
    private readonly object? _owner;
    private readonly Tree<IndexKey, NoValue>[] _indexes;
    private ResourceShape[] _shapes = [];
    private volatile ILookup<char, IStoreObject>? _byFirstCharacter;
    private volatile bool _wasSearched;

    public TableState(TableSchema schema)
    {
        Schema = schema;
        _indexes = new Tree<IndexKey, NoValue>[schema.Indexes.Count];
    }

    private TableState(TableState from, object owner)
    {
        _owner = owner;
        Schema = from.Schema;
        Objects = from.Objects;
        _shapes = from._shapes;
        _indexes = [.. from._indexes];
    }

    public TableSchema Schema { get; }

    /// <summary>Gets the stored values, which may be packed. Use <see cref="Unpack"/> to get the objects.</summary>
    public Tree<IdKey, object> Objects { get; private set; }

    public static IStoreObject Unpack(string id, object value) => value is PackedResource packed ? packed.Unpack(id) : (IStoreObject)value;

    public Tree<IndexKey, NoValue> Index(int index) => _indexes[index];

    public TableState Editable(object owner) => ReferenceEquals(_owner, owner) ? this : new(this, owner);

    public IStoreObject? Find(string id) => Objects.TryGet(new(id), out object? value) ? Unpack(id, value) : null;

    /// <summary>Finds the objects whose IDs start with a prefix, in table order. The table must be frozen.</summary>
    /// <remarks>
    /// The table is ordered by ID suffix, so a prefix search needs a full scan. Because clients page through large lists with one search
    /// per page, the second search on a state groups the objects by the first character of their ID, and later searches scan only one
    /// group.
    /// </remarks>
    public IEnumerable<IStoreObject> FindByIdPrefix(string prefix)
    {
        // Don't group resources, because that would keep them all unpacked in memory.
        if (prefix.Length == 0 || Schema.Kind == ObjectKind.Resource)
        {
            return ReadAll(prefix);
        }

        if (_wasSearched && _byFirstCharacter is null)
        {
            _byFirstCharacter = ReadAll().ToLookup(static o => o.Id[0]);
        }

        _wasSearched = true;
        IEnumerable<IStoreObject> candidates = _byFirstCharacter is { } groups ? groups[prefix[0]] : ReadAll();
        return candidates.Where(o => o.Id.StartsWith(prefix, StringComparison.Ordinal));
    }

    /// <summary>Finds an object by name. If several objects share the name, returns the one with the lowest ID.</summary>
    public IStoreObject? FindByName(string name)
    {
        string folded = TableSchema.Fold(name);
        if (Schema.Kind == ObjectKind.Resource && Find(folded) is { } resource && TableSchema.IsFoundById(resource))
        {
            return resource;
        }

        foreach ((IndexKey key, _) in _indexes[TableSchema.ByName].From(new(folded, "")))
        {
            return key.First == folded ? Find(key.Id) : null;
        }

        return null;
    }

    /// <summary>Finds the objects whose names start with a normalized prefix, in name order.</summary>
    public IEnumerable<IStoreObject> FindByNamePrefix(string prefix)
    {
        IEnumerable<IStoreObject> found = ReadNameIndex(prefix);
        return Schema.Kind == ObjectKind.Resource
            ? found
                .Concat(ReadAll(prefix).Where(TableSchema.IsFoundById))
                .OrderBy(static o => TableSchema.Fold(o.Name), StringComparer.Ordinal)
            : found;
    }

    /// <summary>Enumerates the objects whose IDs start with a prefix, in table order.</summary>
    public IEnumerable<IStoreObject> ReadAll(string prefix = "")
    {
        foreach ((IdKey key, object value) in Objects)
        {
            if (key.Id.StartsWith(prefix, StringComparison.Ordinal))
            {
                yield return Unpack(key.Id, value);
            }
        }
    }

    /// <summary>Adds or replaces an object, or removes the old object if the new one is null.</summary>
    /// <remarks>Once a resource is packed, each read returns a new instance.</remarks>
    public void Put(IStoreObject? old, IStoreObject? @new, bool packs, object owner, IndexScratch scratch)
    {
        object? value = @new;
        if (packs && @new is Resource resource && TryPack(resource) is { } packed)
        {
            // Index the round-tripped copy so that the keys reference the shared strings.
            (value, @new) = packed;
        }

        Objects = @new is not null ? Objects.Set(new(@new.Id), value!, owner) : Objects.Remove(new(old!.Id), owner);
        for (int i = 0; i < _indexes.Length; i++)
        {
            IndexDefinition definition = Schema.Indexes[i];
            if (old is not null && @new is not null && definition.SameKeys(old, @new))
            {
                continue;
            }

            if (scratch.Fill(definition, old, @new))
            {
                continue;
            }

            foreach (IndexKey key in scratch.Before)
            {
                _indexes[i] = _indexes[i].Remove(key, owner);
            }

            foreach (IndexKey key in scratch.After)
            {
                _indexes[i] = _indexes[i].Set(key, default, owner);
            }
        }
    }

    private (PackedResource Packed, Resource Copy)? TryPack(Resource resource)
    {
        if (resource.Payload is null || resource.Annotations?.Labels.Count != 0 || FindShape(resource) is not { } shape)
        {
            return null;
        }

        var packed = new PackedResource(resource, shape);
        Resource copy = packed.Unpack(resource.Id);
        return copy.Equals(resource) ? (packed, copy) : null;
    }

    private ResourceShape? FindShape(Resource resource)
    {
        foreach (ResourceShape shape in _shapes)
        {
            if (shape.Kind == resource.Kind && shape.TypeUrl == resource.Payload.TypeUrl)
            {
                return shape;
            }
        }

        if (_shapes.Length == MaxShapes)
        {
            return null;
        }

        _shapes = [.. _shapes, new(resource.Kind, resource.Payload.TypeUrl)];
        return _shapes[^1];
    }

    private IEnumerable<IStoreObject> ReadNameIndex(string prefix)
    {
        foreach ((IndexKey key, _) in _indexes[TableSchema.ByName].From(new(prefix, "")))
        {
            if (!key.First.StartsWith(prefix, StringComparison.Ordinal))
            {
                yield break;
            }

            yield return Find(key.Id)!;
        }
    }
}
