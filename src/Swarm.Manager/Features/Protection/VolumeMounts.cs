// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using Kind = Swarm.Api.Ext.DataUser.Types.Kind;

namespace Swarm.Manager;

/// <summary>Finds the users of all local volumes in one pass. Has no side effects.</summary>
internal static class VolumeMounts
{
    public static ILookup<(string Volume, string NodeId), DataUser> Find(IStoreReader state, IEnumerable<SandboxRecord> sandboxes) =>
        OfServices(state)
            .Concat(sandboxes.Where(static record => !record.IsTombstone).SelectMany(record => OfSandbox(record, state)))
            .ToLookup(static mount => (mount.Volume, mount.NodeId), static mount => mount.User);

    private static IEnumerable<(string Volume, string NodeId, DataUser User)> OfServices(IStoreReader state) =>
        from service in state.All<Service>()
        where service.Spec?.Task?.Container?.Mounts.Count > 0
        from task in state.TasksByService(service.Id)
        let node = state.Get<Node>(task.NodeId)
        where node is not null && task.MustRun()
        from volume in LocalVolumes.GetNames(task, node)
        select (volume, node.Id, new DataUser { Name = ObjectNaming.GetName(service) });

    private static IEnumerable<(string Volume, string NodeId, DataUser User)> OfSandbox(SandboxRecord record, IStoreReader state)
    {
        if (WorkspaceTasks.FindModel(record, state) is not { Spec.Container.Mounts.Count: > 0 } task)
        {
            yield break;
        }

        SandboxInfo info = record.Info;
        var user = new DataUser
        {
            Kind = info switch
            {
                { Id.Length: 0 } => Kind.Pool,
                { IsRun: true } => Kind.Run,
                { CanSuspend: true } => Kind.Workspace,
                _ => Kind.Sandbox,
            },
            Name = info.Id.Length > 0 ? info.Id : info.Pool,
            IsSuspended = info.State == SandboxInfo.Types.State.Suspended,
        };
        IReadOnlyList<string> followed = LocalVolumes.GetFollowedSources(task);
        foreach (string volume in followed)
        {
            // A suspended workspace's volume can move without it.
            DataLocation? location = DataLocationRecords.Read(state.Get<Resource>(DataLocationRecords.GetStandaloneId(volume)));
            yield return (volume, location?.NodeId ?? info.NodeId, user);
        }

        IEnumerable<string> mounted = state.Get<Node>(info.NodeId) is { } node ? LocalVolumes.GetNames(task, node) : [];
        foreach (string volume in mounted.Except(followed))
        {
            yield return (volume, info.NodeId, user);
        }
    }
}
