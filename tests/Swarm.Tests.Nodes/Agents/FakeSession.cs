// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Tests.Agents;

/// <summary>The fake manager's side of a session.</summary>
internal sealed class FakeSession(SessionRequest request, string id)
{
    internal SessionRequest Request => request;

    internal string Id => id;

    internal FakeStream<SessionMessage> Messages { get; } = new();

    internal List<FakeStream<AssignmentsMessage>> Assignments { get; } = [];

    internal FakeStream<SubscriptionMessage>? Subscriptions { get; set; }

    internal int Heartbeats { get; set; }

    /// <summary>All status reports, in order.</summary>
    internal List<UpdateTaskStatusRequest> Reports { get; } = [];

    /// <summary>The reported states of a task, in order.</summary>
    internal IEnumerable<TaskState> States(string taskId) =>
        Reports
            .SelectMany(static report => report.Updates)
            .Where(update => update.TaskId == taskId)
            .Select(static update => update.Status.State);

    /// <summary>The last reported status of a task.</summary>
    internal ClusterTaskStatus? Last(string taskId) =>
        Reports.SelectMany(static report => report.Updates).LastOrDefault(update => update.TaskId == taskId)?.Status;

    internal void CloseStreams(StatusCode status, string detail)
    {
        Messages.End(status, detail);
        Subscriptions?.End(status, detail);
        Assignments.ForEach(stream => stream.End(status, detail));
    }
}
