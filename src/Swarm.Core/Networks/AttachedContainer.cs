// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Names the containers that users have attached to networks of the cluster. Each of them has a task without a service, which holds its
/// addresses. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class AttachedContainer
{
    // As in "docker ps". All commands of Docker accept this form.
    private const int ShortIdLength = 12;

    /// <summary>Gets the id of the container in its Docker Engine.</summary>
    /// <param name="task">The task that holds the addresses of the container.</param>
    /// <returns>
    /// The first 12 characters of the id. Empty if the node has not reported the container yet, or if the task belongs to a service.
    /// </returns>
    public static string GetShortId(ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        if (task.Spec?.Attachment is not { } attachment)
        {
            return "";
        }

        // Docker Engines in swarm mode know the id when they request the address. Other nodes report it later.
        string id = task.Status?.Container is { ContainerId.Length: > 0 } reported ? reported.ContainerId : attachment.ContainerId;
        return id.Length > ShortIdLength ? id[..ShortIdLength] : id;
    }

    /// <summary>Describes the container in a message.</summary>
    /// <param name="task">The task that holds the addresses of the container.</param>
    /// <returns>For example <c>container 13f106a1b2c3</c>.</returns>
    public static string Describe(ClusterTask task) =>
        GetShortId(task) is { Length: > 0 } id ? $"container {id}" : "container with an unknown id";
}
