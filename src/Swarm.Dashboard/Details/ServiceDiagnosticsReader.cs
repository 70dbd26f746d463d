// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Live;
using Swarm.Dashboard.Rows;

namespace Swarm.Dashboard.Details;

/// <summary>
/// Reads service and task diagnostics: why tasks are pending, what happened to earlier ones, and revision history. Thread-safe.
/// </summary>
/// <param name="client">The cluster client.</param>
/// <param name="feed">Provides the latest task usage.</param>
internal sealed class ServiceDiagnosticsReader(SwarmClient client, LiveFeed feed)
{
    /// <summary>Reads a service's details.</summary>
    /// <param name="id">The service ID.</param>
    /// <param name="showsValues">True to show environment variable values in the settings and history.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <exception cref="SwarmException">The service does not exist, or a call failed.</exception>
    public async Task<ServiceDetails> ReadServiceAsync(string id, bool showsValues, CancellationToken cancellationToken)
    {
        ServiceExplanation story = await client.Services.ExplainAsync(id, cancellationToken);
        ServiceHistory history = await client.Services.GetHistoryAsync(id, cancellationToken);
        var cluster = new ClusterReader(client);
        return new ServiceDetails(
            ApiHints.Remove(story.Summary),
            [.. story.Slots.Select(Create)],
            [.. story.MissingNodes.Select(Create)],
            SettingChanges.Read(history.Service.Spec, showsValues),
            CreateHistory(history, showsValues),
            feed.GetUsage(history.Service.Id)
        )
        {
            Advice = RowText.Message(story.Advice),
            Problems = [.. story.PortProblems.Concat(story.NodeProblems).Select(ApiHints.Remove)],
            Runs = story.Runs,
            Data = [.. story.Data.Select(ApiHints.Remove)],
            Scaling = await cluster.ReadScalingAsync([history.Service], ManagerRecords.MaxScalingDecisions, cancellationToken)
                is [var scaling]
                ? scaling
                : null,
            ClientAddresses = await cluster.ReadClientAddressesAsync(history.Service, cancellationToken),
            Hosts = await cluster.ReadHostsAsync(ServiceRows.NameOf(history.Service), cancellationToken),
        };
    }

    /// <summary>Reads the status and history of a task's slot.</summary>
    /// <exception cref="SwarmException">The task does not exist, or a call failed.</exception>
    public async Task<SlotDetails> ReadTaskAsync(string id, CancellationToken cancellationToken)
    {
        ClusterTask task = await client.Tasks.ResolveAsync(id, cancellationToken);
        return Create(await client.Tasks.ExplainAsync(task.Id, cancellationToken)) with
        {
            Work = RowText.OrNull(task.Spec.GetWorkName()),
            Sandbox = await SandboxReader.FindOwnerAsync(client, task, cancellationToken),
        };
    }

    private static SlotDetails Create(SlotExplanation slot) =>
        new(
            slot.Name,
            slot.TaskId,
            RowText.Of(slot.Condition),
            ApiHints.Remove(slot.Summary),
            [.. slot.IneligibleNodes.Select(Create)],
            [.. slot.Attempts.Select(static a => new Attempt(a.TaskId, a.Text, a.At, a.Count, a.HasFailed))]
        )
        {
            Since = slot.Since,
            Advice = RowText.Message(slot.Advice),
        };

    private static Obstacle Create(IneligibleNode obstacle) => new(obstacle.NodeId, obstacle.Node, obstacle.Text);

    private static List<Revision> CreateHistory(ServiceHistory history, bool showsValues)
    {
        var revisions = new List<Revision>();
        ServiceRevision? before = null;
        foreach (ServiceRevision revision in history.Revisions)
        {
            // A revision made after a rollback is based on an earlier revision, not its immediate predecessor.
            before = history.Revisions.FirstOrDefault(r => r.Number == revision.BasedOn) ?? before;
            IReadOnlyList<SettingChange> changes =
                before?.Spec is { } old && revision.Spec is { } spec ? SettingChanges.Between(old, spec, showsValues) : [];
            revisions.Add(
                new Revision(revision.Number, revision.Number == history.Current, revision.CreatedAt.ToTime(), changes)
                {
                    Author = RowText.OrNull(revision.Author),
                    RestoredBy = RowText.OrNull(revision.RestoredBy),
                }
            );
            before = revision;
        }

        revisions.Reverse();
        return revisions;
    }
}
