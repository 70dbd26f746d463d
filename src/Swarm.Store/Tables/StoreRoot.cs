// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Store.Tables;

/// <summary>A copy-on-write root holding all ten store tables. Only the owner that created it can mutate it.</summary>
internal sealed class StoreRoot
{
    private readonly object? _owner;
    private readonly TableState[] _tables;

    private StoreRoot(object? owner, TableState[] tables)
    {
        _owner = owner;
        _tables = tables;
    }

    public static StoreRoot Empty { get; } = new(null, [.. TableSchema.All.Select(s => new TableState(s))]);

    public TableState Table(ObjectKind kind) => _tables[(int)kind];

    public IStoreObject? Find(ObjectKind kind, string id) => _tables[(int)kind].Find(id);

    public StoreRoot Editable(object owner) => ReferenceEquals(_owner, owner) ? this : new(owner, [.. _tables]);

    /// <summary>Gets a mutable table. The root must have been created by the same owner.</summary>
    public TableState EditableTable(ObjectKind kind, object owner) => _tables[(int)kind] = _tables[(int)kind].Editable(owner);
}

/// <summary>Edits a root using copy-on-write: frozen roots are copied, and unfrozen ones are mutated in place.</summary>
internal sealed class RootEditor
{
    private readonly IndexScratch _scratch = new();
    private object _token = new();
    private StoreRoot _root;

    public RootEditor(StoreRoot root) => _root = root;

    /// <summary>Gets the current state, which later writes may mutate.</summary>
    public StoreRoot Current => _root;

    /// <summary>Returns an immutable snapshot of the current state.</summary>
    public StoreRoot Freeze()
    {
        _token = new();
        return _root;
    }

    public void Put(IStoreObject? old, IStoreObject? @new, bool packs = true)
    {
        _root = _root.Editable(_token);
        _root.EditableTable((@new ?? old!).Kind, _token).Put(old, @new, packs, _token, _scratch);
    }
}
