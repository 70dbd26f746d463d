// SPDX-License-Identifier: Apache-2.0
using Swarm.Manager;

namespace Swarm.Jobs;

internal static class WorkQueueExtensions
{
    /// <summary>Moves the first item to the end, so that a busy item cannot starve the others.</summary>
    public static void Rotate(this WorkQueue<string> queue)
    {
        if (queue.TryTake(out string? first))
        {
            queue.Add(first);
        }
    }
}
