// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Store.Internal;

/// <summary>Converts changes to the actions of a log entry.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class EntryActions
{
    /// <summary>The maximum size of an entry without actions, in bytes: the tag and value of its id.</summary>
    internal const int EntryOverhead = 11;

    /// <summary>Creates the action that repeats a change. An action that removes an object contains only the object's id.</summary>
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
                "unknown store action: this version does not support the kind of its object"
            ),
        };

    /// <summary>Gets the size of the action of a change within an entry, in bytes. Does not create the action.</summary>
    internal static int SizeInEntry(in StoreChange change, SharedTaskFields shared)
    {
        // A removed object is a message with only an id.
        int target = change.New is { } o ? shared.SizeOf(o) : 1 + CodedOutputStream.ComputeStringSize(change.Subject.Id);
        return SizeOfField(SizeOfAction(target));
    }

    /// <summary>Gets the size of an action from the size of its object. The kind of the action is a field with two bytes.</summary>
    public static int SizeOfAction(int target) => 2 + SizeOfField(target);

    /// <summary>Gets the size of a field with a message: the tag, the length and the content. A number below 16 gives a tag of one byte.</summary>
    public static int SizeOfField(int message) => 1 + CodedOutputStream.ComputeLengthSize(message) + message;
}
