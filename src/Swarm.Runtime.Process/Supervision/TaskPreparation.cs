// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Runtime.Internal;
using Swarm.Unix;

namespace Swarm.Runtime.Process;

/// <summary>Validates a task, and creates its directories and files.</summary>
internal sealed class TaskPreparation(string taskId, TaskDirectory directory, TaskProcesses processes, RunServices services)
{
    /// <summary>Prepares a task, rolling back on failure.</summary>
    /// <returns>The persisted record.</returns>
    public async Task<TaskRecord> RunAsync(ClusterTask task, ITaskDependencies dependencies, CancellationToken cancellationToken)
    {
        try
        {
            ServiceUser? user = null;
            if (ProcessPlanner.NeedsServiceUser(task, services.Options))
            {
                string[] volumes = [.. task.GetVolumes().Select(volume => dependencies.GetVolumePath(volume.Id)).OfType<string>()];

                // Volume storage can hang. Use the thread pool so that the agent is not blocked and the task can still be stopped.
                user =
                    volumes.Length == 0
                        ? services.Users.Reserve(task)
                        : await Task.Run(() => services.Users.Reserve(task, volumes, cancellationToken), cancellationToken)
                            .WaitAsync(cancellationToken);
            }

            return await RunAsync(task, dependencies, user, cancellationToken);
        }
        catch
        {
            services.Users.Release(taskId);
            throw;
        }
    }

    private async Task<TaskRecord> RunAsync(
        ClusterTask task,
        ITaskDependencies dependencies,
        ServiceUser? user,
        CancellationToken cancellationToken
    )
    {
        ProcessPlan plan = ProcessPlanner.Plan(task, services.Options, user is null ? null : UserAccount.OfService(user.Id, directory));
        TaskCgroup.CheckLimits(services.CgroupBase, plan);
        var record = new TaskRecord
        {
            TaskId = taskId,
            StopSignal = plan.StopSignal,
            StopGrace = plan.StopGrace,
            DependencyDirectory = services.Dependencies.DirectoryOf(directory),
            ServiceUser = user,
            IsStandalone = TaskSettings.IsStandalone(task),
            CpuLimit = OutputBudget.GetCpuLimit(task),
            WorkingDirectory = plan.WorkingDirectory,
            WorkingDirectoryInode = plan.WorkingDirectory is { } path ? FileStatus.Get(path, followLink: true).Inode : 0,
            Cgroup = services.CgroupBase is null ? null : Path.Combine(services.CgroupBase, taskId),
        };
        if (Directory.Exists(directory.Root))
        {
            // Clear out a leftover directory with no readable record, such as one from an agent that crashed while preparing.
            await processes.KillAsync(record, 0, cancellationToken);
            directory.Delete();
        }

        try
        {
            directory.Create(plan.User);
            services.Dependencies.Write(record.DependencyDirectory, task, dependencies, plan.User);
            if (TaskReferences.Secrets(task, dependencies).Any() || TaskReferences.Configs(task, dependencies).Any())
            {
                ProcessPlanner.CheckAccess(record.DependencyDirectory, plan.User);
            }

            // A standalone task can skip this flush: nothing has run yet, and the record is saved again at launch.
            record.Save(directory.Record, flushToDisk: !record.IsStandalone);
            return record;
        }
        catch
        {
            services.Dependencies.Delete(record.DependencyDirectory);
            directory.Delete();
            throw;
        }
    }

    /// <summary>
    /// Recreates a task's secrets and configs if they are missing. A reboot clears the tmpfs but leaves the task record on disk.
    /// </summary>
    public void RestoreDependencies(ClusterTask task, ITaskDependencies dependencies, TaskRecord record, ProcessPlan plan)
    {
        if (!Directory.Exists(DependencyFiles.Configs(record.DependencyDirectory)))
        {
            services.Dependencies.Write(record.DependencyDirectory, task, dependencies, plan.User);
        }
    }
}
