// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Unix;

namespace Swarm.Runtime.Process;

/// <summary>Validates a task, and creates its directories and files.</summary>
internal sealed class TaskPreparation(string taskId, TaskDirectory directory, TaskProcesses processes, RunServices services)
{
    /// <summary>Prepares a task. Removes everything again after an error.</summary>
    /// <returns>The record that was stored on disk.</returns>
    public async Task<TaskRecord> RunAsync(ClusterTask task, ITaskDependencies dependencies, CancellationToken cancellationToken)
    {
        try
        {
            ServiceUser? user = null;
            if (ProcessPlanner.NeedsServiceUser(task, services.Options))
            {
                string[] volumes = [.. task.GetVolumes().Select(volume => dependencies.GetVolumePath(volume.Id)).OfType<string>()];

                // The storage of a volume may not respond. This must not delay other work of the agent, and the task can still be stopped.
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
            WorkingDirectory = plan.WorkingDirectory,
            WorkingDirectoryInode = plan.WorkingDirectory is { } path ? FileStatus.Get(path, followLink: true).Inode : 0,
            Cgroup = services.CgroupBase is null ? null : Path.Combine(services.CgroupBase, taskId),
        };
        if (Directory.Exists(directory.Root))
        {
            // The directory has no readable record, for example because an agent crashed during the preparation.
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

            // Nothing has run yet, and the start flushes the record before anything does.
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
    /// Creates the secrets and configs of a task again if they are missing. After a restart of the machine, the files in memory are lost,
    /// but the record on disk still exists.
    /// </summary>
    public void RestoreDependencies(ClusterTask task, ITaskDependencies dependencies, TaskRecord record, ProcessPlan plan)
    {
        if (!Directory.Exists(DependencyFiles.Configs(record.DependencyDirectory)))
        {
            services.Dependencies.Write(record.DependencyDirectory, task, dependencies, plan.User);
        }
    }
}
