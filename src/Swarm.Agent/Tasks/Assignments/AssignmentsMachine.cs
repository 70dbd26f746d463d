// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Action = Swarm.Api.AssignmentChange.Types.AssignmentAction;
using Item = Swarm.Api.Assignment.ItemOneofCase;

namespace Swarm.Agent.Assignments;

/// <summary>
/// Processes the assignment stream. Complete messages replace all assignments and incremental messages update them; the <c>applies_to</c>
/// and <c>results_in</c> tokens reveal missed messages. Secrets and configs are added before, and removed after, the tasks that need them.
/// Requests to release a cluster volume are honored even for unknown volumes, which may have been published before a restart. This state
/// machine is deterministic, uses no clock or I/O, and is not thread-safe.
/// </summary>
internal sealed class AssignmentsMachine
{
    // Tasks restored after a restart map to null until the first complete message.
    private readonly SortedDictionary<string, ClusterTask?> _tasks = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _secrets = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _configs = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, VolumeAssignment> _volumes = new(StringComparer.Ordinal);

    // Secrets and configs missing from the last complete message. They are kept while a task or volume uses them, because a new leader may
    // send them late, as with driver-backed secrets.
    private readonly List<(Item Kind, string Id)> _unconfirmed = [];
    private string? _token;

    /// <summary>Creates the state machine.</summary>
    /// <param name="assignedTaskIds">The tasks that were assigned before a restart. The first complete message confirms or removes
    /// them.</param>
    /// <param name="volumes">The cluster volumes that were available before a restart. The first complete message confirms or removes
    /// them.</param>
    internal AssignmentsMachine(IEnumerable<string> assignedTaskIds, IReadOnlyList<VolumeAssignment>? volumes = null)
    {
        foreach (string id in assignedTaskIds)
        {
            _tasks[id] = null;
        }

        foreach (VolumeAssignment volume in volumes ?? [])
        {
            _volumes[volume.Id] = volume;
        }
    }

    /// <summary>Gets the IDs of all tasks in a complete message.</summary>
    internal static IEnumerable<string> GetTaskIds(AssignmentsMessage message) =>
        from change in message.Changes
        where change is { Action: Action.Update, Assignment.ItemCase: Item.Task }
        select change.Assignment.Task.Id;

    /// <summary>Starts a new stream. Its first message must be complete.</summary>
    internal void BeginStream() => _token = null;

    /// <summary>Processes one message.</summary>
    /// <returns>The changes to apply. If a message is missing, the list contains only the gap.</returns>
    internal IReadOnlyList<AssignmentOutput> Step(AssignmentsMessage message)
    {
        bool complete = message.Type == AssignmentsMessage.Types.Type.Complete;
        if (!complete && message.AppliesTo != _token)
        {
            string expected = _token ?? "a complete set";
            _token = null;
            return [new AssignmentOutput.Gap(expected, message.AppliesTo)];
        }

        _token = message.ResultsIn;
        List<AssignmentOutput> dependencies = [],
            tasks = [],
            gone = [],
            unneeded = [];

        // Keep only the last change to each object, because changes are reordered by kind below.
        var last = new OrderedDictionary<(Item Kind, string Id), AssignmentChange>();
        foreach (AssignmentChange change in message.Changes)
        {
            if (change.Assignment is { } item && (change.Action == Action.Update || !complete || item.ItemCase == Item.Volume))
            {
                last[(item.ItemCase, IdOf(item))] = change;
            }
        }

        foreach (((Item kind, string id), AssignmentChange change) in last)
        {
            if (change.Action == Action.Update)
            {
                Put(change.Assignment, dependencies, tasks);
            }
            else
            {
                if (kind == Item.Volume)
                {
                    // New tasks in the same message must not use the volume before it is available again.
                    _volumes.Remove(id);
                    dependencies.Add(new AssignmentOutput.VolumeRemoved(change.Assignment.Volume, IsAwaited: true));
                }

                Remove(kind, id, gone, unneeded);
            }
        }

        if (complete)
        {
            foreach (VolumeAssignment volume in _volumes.Values.Where(v => !last.ContainsKey((Item.Volume, v.Id))).ToList())
            {
                _volumes.Remove(volume.Id);
                unneeded.Add(new AssignmentOutput.VolumeRemoved(volume, IsAwaited: false));
            }

            foreach (string id in _tasks.Keys.Where(id => !last.ContainsKey((Item.Task, id))).ToList())
            {
                Remove(Item.Task, id, gone, unneeded);
            }

            _unconfirmed.Clear();
            _unconfirmed.AddRange(
                _secrets
                    .Select(static id => (Item.Secret, id))
                    .Concat(_configs.Select(static id => (Item.Config, id)))
                    .Where(item => !last.ContainsKey(item))
            );
        }

        if (_unconfirmed.Count > 0)
        {
            HashSet<string> used = FindUsedDependencies();
            foreach ((Item kind, string id) in _unconfirmed.Where(item => !used.Contains(item.Id)).ToList())
            {
                Remove(kind, id, gone, unneeded);
            }
        }

        // Apply volumes after secrets, which their plugins may need.
        dependencies = [.. dependencies.OrderBy(static o => o is AssignmentOutput.VolumeUpdated or AssignmentOutput.VolumeRemoved)];
        return [.. dependencies, .. tasks, .. gone, .. unneeded];
    }

    private void Put(Assignment item, List<AssignmentOutput> dependencies, List<AssignmentOutput> tasks)
    {
        _unconfirmed.Remove((item.ItemCase, IdOf(item)));
        switch (item.ItemCase)
        {
            case Item.Task:
                _tasks[item.Task.Id] = item.Task;
                tasks.Add(new AssignmentOutput.TaskUpdated(item.Task));
                break;
            case Item.Secret:
                _secrets.Add(item.Secret.Id);
                dependencies.Add(new AssignmentOutput.SecretUpdated(item.Secret));
                break;
            case Item.Config:
                _configs.Add(item.Config.Id);
                dependencies.Add(new AssignmentOutput.ConfigUpdated(item.Config));
                break;
            case Item.Volume:
                _volumes[item.Volume.Id] = item.Volume;
                dependencies.Add(new AssignmentOutput.VolumeUpdated(item.Volume));
                break;
            default:
                break;
        }
    }

    private HashSet<string> FindUsedDependencies() =>
        [
            .. _tasks
                .Values.Where(static t => t?.ObservedState().IsTerminal() == false)
                .SelectMany(static t => TaskDependencies.GetIds(t!)),
            .. _volumes.Values.SelectMany(static v => v.Secrets).Select(static s => s.Secret),
        ];

    private void Remove(Item kind, string id, List<AssignmentOutput> gone, List<AssignmentOutput> unneeded)
    {
        _unconfirmed.Remove((kind, id));
        switch (kind)
        {
            case Item.Task when _tasks.Remove(id):
                gone.Add(new AssignmentOutput.TaskRemoved(id));
                break;
            case Item.Secret when _secrets.Remove(id):
                unneeded.Add(new AssignmentOutput.SecretRemoved(id));
                break;
            case Item.Config when _configs.Remove(id):
                unneeded.Add(new AssignmentOutput.ConfigRemoved(id));
                break;
            default:
                break;
        }
    }

    private static string IdOf(Assignment item) =>
        item.ItemCase switch
        {
            Item.Task => item.Task.Id,
            Item.Secret => item.Secret.Id,
            Item.Config => item.Config.Id,
            Item.Volume => item.Volume.Id,
            _ => "",
        };
}

/// <summary>A change for the node to apply. Changes must be applied in order.</summary>
internal abstract record AssignmentOutput
{
    /// <summary>A secret is new or has changed.</summary>
    internal sealed record SecretUpdated(Secret Secret) : AssignmentOutput;

    /// <summary>A config is new or has changed.</summary>
    internal sealed record ConfigUpdated(Config Config) : AssignmentOutput;

    /// <summary>A task is new or has changed.</summary>
    internal sealed record TaskUpdated(ClusterTask Task) : AssignmentOutput;

    /// <summary>The task is no longer assigned: stop it and clean up.</summary>
    internal sealed record TaskRemoved(string Id) : AssignmentOutput;

    /// <summary>A secret is no longer needed.</summary>
    internal sealed record SecretRemoved(string Id) : AssignmentOutput;

    /// <summary>A config is no longer needed.</summary>
    internal sealed record ConfigRemoved(string Id) : AssignmentOutput;

    /// <summary>A cluster volume must be available on this node.</summary>
    internal sealed record VolumeUpdated(VolumeAssignment Volume) : AssignmentOutput;

    /// <summary>
    /// A cluster volume must be released on this node. <paramref name="IsAwaited"/> is true if the managers are waiting for confirmation,
    /// or false if they no longer track the volume.
    /// </summary>
    internal sealed record VolumeRemoved(VolumeAssignment Volume, bool IsAwaited) : AssignmentOutput;

    /// <summary>A message was missed. Reopen the stream to receive a complete set of assignments.</summary>
    internal sealed record Gap(string Expected, string Actual) : AssignmentOutput;
}
