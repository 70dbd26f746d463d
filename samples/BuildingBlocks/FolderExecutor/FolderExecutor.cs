// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Runtime;

namespace FolderExecutor;

/// <summary>
/// Runs tasks of kind <c>folder</c>. While a task is running, <c>ROOT/live/TASK</c> holds a copy of the folder named in its payload.
/// </summary>
public class FolderExecutor(string root) : ExecutorBase("folder")
{
    protected override ITaskController CreateControllerCore(ClusterTask task, ITaskDependencies dependencies) =>
        new FolderTaskController(root, task);

    // Called once the agent has received this node's assignments from a manager. Deletes folders left behind by other tasks.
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
