// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;

namespace Swarm.Client;

/// <summary>Reads the times of a task.</summary>
internal static class TaskTimes
{
    public static DateTimeOffset CreatedAt(ClusterTask task) => task.Meta?.CreatedAt?.ToDateTimeOffset() ?? DateTimeOffset.MinValue;
}
