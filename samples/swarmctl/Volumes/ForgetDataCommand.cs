// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using DataLocation = Swarm.Api.Ext.DataLocation;

namespace Swarm.Samples.Swarmctl;

/// <summary>The command <c>swarmctl service forget-data</c>.</summary>
internal static class ForgetDataCommand
{
    /// <summary>Creates the command.</summary>
    public static Command Build(Cli cli)
    {
        Argument<string> id = ObjectArguments.Id("service");
        Option<ulong?> slot = Flag.Number("--slot", "Only the task with this number (default: all tasks that wait)");
        Option<bool> useCopy = new("--use-copy") { Description = "Accept that the task gets a volume with the same name on another node" };
        var wait = new WaitFlags();
        const string Description = "Let tasks that wait for the node with their data start elsewhere, with an empty volume or your copy";
        return cli.CreateCommand("forget-data", Description, [id, slot, useCopy, .. wait.Symbols], async run =>
        {
            Service service = await run.Client.Services.ResolveAsync(run.Get(id), run.Cancellation);
            LocalVolume[] copies = await FindCopiesAsync(run, service, run.Get(slot));
            string list = string.Join(", ", copies.Select(static c => $"{c.Name} on {c.Node}"));
            Cli.Require(
                copies.Length == 0 || run.Get(useCopy),
                $"the task would start with another volume of the same name: {list}. If this is your current copy, add --use-copy. "
                    + "If its data is old, first delete it there with 'docker volume rm'"
            );
            Cli.Require(
                copies.Length > 0 || !run.Get(useCopy),
                "no other node has a copy of the volume. Wait until 'swarmctl volume ls' shows it"
            );
            foreach (DataLocation data in await run.Client.Services.ForgetDataAsync(service.Id, run.Get(slot), run.Cancellation))
            {
                string next = copies.Any(c => c.Name == data.Volume) ? "It prefers a node with a copy" : "It starts with an empty volume";
                run.Output.WriteLine(
                    $"{data.Service}.{data.Slot} no longer waits for the volume {data.Volume} on {data.Hostname}. {next}."
                );
            }

            await wait.WaitAsync(run, service.Id);
        });
    }

    // The list of volumes has no original that was deleted, so the names come from the tasks.
    private static async Task<LocalVolume[]> FindCopiesAsync(Invocation run, Service service, ulong? slot)
    {
        IReadOnlyList<ClusterTask> tasks = await run.Client.Tasks.ListAsync(new() { ServiceIds = { service.Id } }, run.Cancellation);
        HashSet<string> names =
        [
            .. from task in tasks
            where task.MustRun() && task.NodeId.Length == 0 && (slot is null || task.Slot == slot)
            from source in LocalVolumes.GetSources(task.Spec)
            select LocalVolumes.GetName(source, task, new Node()),
        ];
        string own = ObjectNaming.GetName(service) + ".";
        return
        [
            .. from volume in await run.Client.Volumes.ListLocalAsync(run.Cancellation)
            where names.Contains(volume.Name) && !volume.IsNodeLost
            where !volume.Slots.Any(s => s.StartsWith(own, StringComparison.Ordinal))
            select volume,
        ];
    }
}
