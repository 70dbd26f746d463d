// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Store.Internal;
using Swarm.Store.Tables;

namespace Swarm.Store.Writer;

/// <summary>Applies a log entry atomically and identically on every manager, checking only the store's constraints.</summary>
internal static class EntryApplier
{
    /// <summary>Applies an entry.</summary>
    /// <param name="root">The state before the entry.</param>
    /// <param name="request">The entry. Its objects become part of the state.</param>
    /// <param name="changes">The changes in order, or an empty list if the entry was rejected.</param>
    /// <param name="error">The reason the entry was rejected, or null if it was applied.</param>
    /// <returns>The state after the entry.</returns>
    public static StoreRoot Apply(StoreRoot root, InternalRaftRequest request, out List<StoreChange> changes, out string? error)
    {
        var editor = new RootEditor(root);
        var sharing = new SpecSharing();
        changes = new(request.Action.Count);
        try
        {
            foreach (StoreAction action in request.Action)
            {
                StoreChange change = Check(editor.Current, action, sharing);
                editor.Put(change.Old, change.New);
                changes.Add(change);
            }
        }
        catch (SwarmException e)
        {
            error = e.Message;
            changes = [];
            return root;
        }

        error = null;
        return editor.Freeze();
    }

    private static StoreChange Check(StoreRoot root, StoreAction action, SpecSharing sharing)
    {
        IStoreObject target = EntryActions.Target(action);
        switch (action.Action)
        {
            case StoreActionKind.StoreActionCreate:
                StoreRules.CheckCreate(root, target);
                return new(ChangeAction.Create, null, sharing.Share(root, null, target));
            case StoreActionKind.StoreActionUpdate:
                IStoreObject old = StoreRules.GetStored(root, target.Kind, target.Id);
                StoreRules.CheckUpdate(root, old, target);
                return new(ChangeAction.Update, old, sharing.Share(root, old, target));
            case StoreActionKind.StoreActionRemove:
                return new(ChangeAction.Remove, StoreRules.GetStored(root, target.Kind, target.Id), null);
            default:
                throw new SwarmException(SwarmErrorCode.InvalidArgument, $"unknown store action {(int)action.Action}");
        }
    }
}
