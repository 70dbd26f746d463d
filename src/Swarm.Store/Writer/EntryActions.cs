// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Store.Internal;

/// <summary>Converts store changes to log entry actions.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class EntryActions
{
    /// <summary>The maximum size of an empty entry, in bytes: the tag and value of its ID field.</summary>
    internal const int EntryOverhead = 11;

    /// <summary>Creates the action that replays a change. A remove action carries only the object ID.</summary>
    internal static StoreAction ToAction(in StoreChange change)
    {
        StoreActionKind kind = change.Action switch
        {
            ChangeAction.Create => StoreActionKind.StoreActionCreate,
            ChangeAction.Update => StoreActionKind.StoreActionUpdate,
            _ => StoreActionKind.StoreActionRemove,
        };
        var action = new StoreAction { Action = kind };
        bool complete = change.New is not null;
        switch (change.Subject)
        {
            case Node o:
                action.Node = complete ? o : new() { Id = o.Id };
                break;
            case Service o:
                action.Service = complete ? o : new() { Id = o.Id };
                break;
            case ClusterTask o:
                action.Task = complete ? o : new() { Id = o.Id };
                break;
            case Network o:
                action.Network = complete ? o : new() { Id = o.Id };
                break;
            case Cluster o:
                action.Cluster = complete ? o : new() { Id = o.Id };
                break;
            case Secret o:
                action.Secret = complete ? o : new() { Id = o.Id };
                break;
            case Config o:
                action.Config = complete ? o : new() { Id = o.Id };
                break;
            case Resource o:
                action.Resource = complete ? o : new() { Id = o.Id };
                break;
            case Api.Objects.Extension o:
                action.Extension = complete ? o : new() { Id = o.Id };
                break;
            case Volume o:
                action.Volume = complete ? o : new() { Id = o.Id };
                break;
        }

        return action;
    }

    internal static IStoreObject Target(StoreAction action) =>
        action.TargetCase switch
        {
            StoreAction.TargetOneofCase.Node => action.Node,
            StoreAction.TargetOneofCase.Service => action.Service,
            StoreAction.TargetOneofCase.Task => action.Task,
            StoreAction.TargetOneofCase.Network => action.Network,
            StoreAction.TargetOneofCase.Cluster => action.Cluster,
            StoreAction.TargetOneofCase.Secret => action.Secret,
            StoreAction.TargetOneofCase.Config => action.Config,
            StoreAction.TargetOneofCase.Resource => action.Resource,
            StoreAction.TargetOneofCase.Extension => action.Extension,
            StoreAction.TargetOneofCase.Volume => action.Volume,
            _ => throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                "unknown store action: this version does not support its object kind"
            ),
        };

    /// <summary>Computes the serialized size of a change's action, in bytes, without creating the action.</summary>
    internal static int SizeInEntry(in StoreChange change, SharedTaskFields shared)
    {
        // A removed object is serialized with only its ID.
        int target = change.New is { } o ? shared.SizeOf(o) : 1 + CodedOutputStream.ComputeStringSize(change.Subject.Id);
        return SizeOfField(SizeOfAction(target));
    }

    /// <summary>Computes an action's size from its object's size. The action kind field takes two bytes.</summary>
    public static int SizeOfAction(int target) => 2 + SizeOfField(target);

    /// <summary>
    /// Computes the size of an embedded message field: tag, length and content. Assumes a one-byte tag (a field number below 16).
    /// </summary>
    public static int SizeOfField(int message) => 1 + CodedOutputStream.ComputeLengthSize(message) + message;
}
