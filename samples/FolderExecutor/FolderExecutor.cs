// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Runtime;

namespace FolderExecutor;

/// <summary>
/// Runs tasks of kind <c>folder</c>. While a task runs, <c>ROOT/live/TASK</c> contains a copy of the folder from its payload.
/// </summary>
public class FolderExecutor(string root) : ExecutorBase("folder")
{
    protected override ITaskController NewController(ClusterTask task, ITaskDependencies dependencies) =>
        new FolderTaskController(root, task);

    // The agent calls this method when a manager has sent the tasks of the node. Folders of other tasks are deleted.
    public override Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default)
    {
        Directory.CreateDirectory(root);
        foreach (string folder in Directory.GetDirectories(root).SelectMany(Directory.GetDirectories))
        {
            if (!knownTaskIds.Contains(Path.GetFileName(folder)))
            {
                Directory.Delete(folder, recursive: true);
            }
        }

        return Task.CompletedTask;
    }
}
