// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Globalization;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using DataLocation = Swarm.Api.Ext.DataLocation;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl service forget-data</c> command.</summary>
internal static class ForgetDataCommand
{
    /// <summary>Creates the command.</summary>
    public static Command Build(Cli cli)
    {
        Argument<string> id = ObjectArguments.Id("service");
        Option<ulong?> slot = Flag.Number("--slot", "Only release the task in this slot (default: all waiting tasks)");
        Option<bool> useCopy = new("--use-copy")
        {
            Description = "Pin the task to another volume with the same name, such as a copy or a restored backup",
        };
        Option<string?> node = new("--node") { Description = "With --use-copy, the node whose copy to use if there are several" };
        var wait = new WaitFlags();
        const string Description =
            "Let tasks that are waiting for the node with their data start elsewhere, with an empty volume or your copy";
        return cli.CreateCommand("forget-data", Description, [id, slot, useCopy, node, .. wait.Symbols], async run =>
        {
            Cli.Require(run.Get(useCopy) || run.Get(node) is null, "--node requires --use-copy");
            Service service = await run.Client.Services.ResolveAsync(run.Get(id), run.Cancellation);
            IReadOnlyList<LocalVolume> volumes = await run.Client.Volumes.ListLocalAsync(run.Cancellation);
            LocalVolume[] copies = await FindCopiesAsync(run, service, run.Get(slot), volumes);
            if (run.Get(node) is { } reference)
            {
                string nodeId = (await NodeReference.ResolveAsync(run, reference)).Id;
                copies = Array.FindAll(copies, c => c.NodeId == nodeId);
            }

            CheckCopies(copies, run.Get(useCopy), run.Get(node));
            Dictionary<string, string> nodeIds = copies.ToDictionary(static c => c.Name, static c => c.NodeId);
            foreach (DataLocation data in await run.Client.Services.ForgetDataAsync(service.Id, run.Get(slot), nodeIds, run.Cancellation))
            {
                string next = Array.Find(copies, c => c.Name == data.Volume) is { } copy
                    ? $"It is now pinned to the copy on {copy.Node}"
                    : "On another node it will get an empty volume, unless you created one with this name there in the last 20 s";
                run.Output.WriteLine(
                    $"{data.Service}.{data.Slot} is no longer waiting for volume {data.Volume} on {data.Hostname}. {next}."
                );
                WarnAboutOtherUsers(run, data, volumes);
            }

            await wait.WaitAsync(run, service.Id);
        });
    }

    private static void CheckCopies(LocalVolume[] copies, bool useCopy, string? node)
    {
        string list = string.Join(", ", copies.Select(Describe));
        string name = copies.FirstOrDefault()?.Name ?? "";
        Cli.Require(
            copies.Length == 0 || useCopy,
            $"the task would start with another volume of the same name: {list}. If this copy is up to date, add --use-copy. If it is "
                + $"stale, delete it first: 'swarmctl volume rm {name} --node NODE'. The node reports the change within 20 s"
        );
        Cli.Require(
            copies.Length > 0 || !useCopy,
            $"{(node is null ? "no node reports a" : $"{node} reports no")} copy of the volume. 'swarmctl volume ls' shows new copies "
                + "within 20 s"
        );
        Cli.Require(
            copies.DistinctBy(static c => c.Name).Count() == copies.Length,
            $"several nodes have a copy: {list}. Use --node to select the one that is up to date"
        );
    }

    private static string Describe(LocalVolume copy) =>
        $"{copy.Name} on {copy.Node}" + (copy.Slots.Count > 0 ? $" (last used by {string.Join(" and ", copy.Slots)})" : "");

    // Take the volume names from the tasks, because the original volume is no longer listed if it was deleted.
    private static async Task<LocalVolume[]> FindCopiesAsync(Invocation run, Service service, ulong? slot, IEnumerable<LocalVolume> volumes)
    {
        IReadOnlyList<ClusterTask> tasks = await run.Client.Tasks.ListAsync(new() { ServiceIds = { service.Id } }, run.Cancellation);
        HashSet<string> names =
        [
            .. from task in tasks
            where task.MustRun() && task.NodeId.Length == 0 && (slot is null || task.Slot == slot)
            from name in task.GetLocalVolumeNames(new Node())
            select name,
        ];
        string where = slot is null ? "" : $" in slot {slot}";
        Cli.Require(names.Count > 0, $"no task of service {ObjectNaming.GetName(service)}{where} is waiting for the node with its data");
        return [.. volumes.Where(v => names.Contains(v.Name) && !v.IsNodeLost && !v.Slots.Any(s => IsCurrentSlot(service, s)))];
    }

    // A slot beyond the replica count no longer holds its volume, so the waiting task could take it.
    private static bool IsCurrentSlot(Service service, string slot)
    {
        int dot = slot.LastIndexOf('.');
        return slot[..dot] == ObjectNaming.GetName(service)
            && !(ulong.Parse(slot[(dot + 1)..], CultureInfo.InvariantCulture) > service.Spec.Replicated?.Replicas);
    }

    private static void WarnAboutOtherUsers(Invocation run, DataLocation data, IEnumerable<LocalVolume> volumes)
    {
        IEnumerable<string> others = volumes
            .Where(v => v.Name == data.Volume && v.NodeId == data.NodeId)
            .SelectMany(static v => v.Slots)
            .Where(s => !s.StartsWith(data.Service + ".", StringComparison.Ordinal));
        foreach (string other in others)
        {
            run.Output.WriteLine(
                $"Warning: {other} is still pinned to the volume on {data.Hostname}. To move it too, run this command for its service."
            );
        }
    }
}
