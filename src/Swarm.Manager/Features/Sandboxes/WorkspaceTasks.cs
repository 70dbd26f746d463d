// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Creates the tasks that a workspace has after its first one.</summary>
/// <remarks>
/// Each waits at READY until the leader releases it, in the transaction that marks the latest snapshot as outdated. So a snapshot that is
/// not marked can be restored elsewhere, even if the node has only lost its connection.
/// </remarks>
internal static class WorkspaceTasks
{
    private const string Pin = "node.id==";

    /// <summary>Gets the labels that describe one task and its container, and that only managers may set.</summary>
    public static IReadOnlyList<string> Labels { get; } =
    [TaskSettings.ResumesLabel, TaskSettings.AdoptsLabel, TaskSettings.ImageLabel, TaskSettings.SavedLabel.Name];

    /// <summary>Finds the spec and the labels that a workspace's next container gets.</summary>
    public static ClusterTask? FindModel(SandboxRecord record, IStoreReader state) =>
        state.Get<ClusterTask>(SandboxRecords.GetCurrentTaskId(record))
        ?? record.NextTask
        ?? SnapshotRecords.Find(state, WorkspaceFiles.GetRestoreId(record) ?? record.SnapshotId)?.Task;

    /// <summary>Copies a task without what ties it to its node and its container.</summary>
    public static ClusterTask ToModel(ClusterTask task)
    {
        var model = new ClusterTask { Spec = task.Spec.Clone(), ServiceAnnotations = task.ServiceAnnotations.Clone() };
        if (IsPinned(task))
        {
            IList<string> constraints = model.Spec.Placement.Constraints;
            constraints.Remove(constraints.Last(static constraint => constraint.StartsWith(Pin, StringComparison.Ordinal)));
        }

        foreach (string label in Labels.Append(TaskSettings.HoldLabel.Name))
        {
            model.ServiceAnnotations.Labels.Remove(label);
        }

        return model;
    }

    /// <summary>Like <see cref="ToModel"/>, but with another image. Credentials go only to the registry that they are for.</summary>
    public static ClusterTask WithImage(ClusterTask task, string image)
    {
        ClusterTask model = ToModel(task);
        ContainerSpec container = model.Spec.Container;
        container.PullOptions =
            container.Image == image || ImageReference.HaveSameRegistry(image, container.Image) ? container.PullOptions : null;
        container.Image = image;
        return model;
    }

    /// <summary>Replaces a suspended workspace's finished task with one that starts its container again. The caller saves the record.</summary>
    public static void Resume(IStoreTransaction tx, SandboxRecord record)
    {
        ClusterTask previous = tx.Get<ClusterTask>(SandboxRecords.GetCurrentTaskId(record))!;
        ClusterTask task = Create(tx, previous, record.Info.NodeId);
        task.ServiceAnnotations.Labels[TaskSettings.ResumesLabel] = record.Info.TaskId;
        TaskSettings.SavedLabel.Set(task.ServiceAnnotations.Labels, true);
        foreach (string label in (string[])[TaskSettings.AdoptsLabel, TaskSettings.ImageLabel])
        {
            if (previous.ServiceAnnotations.Labels.TryGetValue(label, out string? value))
            {
                task.ServiceAnnotations.Labels[label] = value;
            }
        }

        if (previous.Id != record.Info.TaskId)
        {
            tx.Update(previous.WithDesiredState(TaskState.Remove));
        }

        tx.Create(task);
        record.SavedTaskId = record.SavedTaskId == previous.Id ? task.Id : "";
        SandboxLifecycle.Resume(record, task.Id, tx.Now);
    }

    /// <summary>Creates a task whose new container will receive a snapshot. The caller saves the record.</summary>
    public static void CreateRestoring(IStoreTransaction tx, SandboxRecord record, ClusterTask model, string nodeId, string imageId)
    {
        ClusterTask task = Create(tx, model, nodeId);
        task.ServiceAnnotations.Labels[TaskSettings.ImageLabel] = imageId;
        task.Spec.Container.Labels[OrphanedWorkspace.IdLabel] = record.Info.Id;

        // The snapshot may be from another cluster, in which they had other IDs.
        foreach (SecretReference secret in task.Spec.Container.Secrets.Where(s => tx.Get<Secret>(s.SecretId) is null))
        {
            secret.SecretId = tx.GetByName<Secret>(secret.SecretName)?.Id ?? secret.SecretId;
        }

        foreach (ConfigReference config in task.Spec.Container.Configs.Where(c => tx.Get<Config>(c.ConfigId) is null))
        {
            config.ConfigId = tx.GetByName<Config>(config.ConfigName)?.Id ?? config.ConfigId;
        }

        Remove(tx, record.RestoringTaskId);
        tx.Create(task);
        record.RestoringTaskId = task.Id;
    }

    /// <summary>Gives up a workspace's container for the one that has received its snapshot, and resumes that.</summary>
    /// <param name="model">The workspace's task as it is now. Its allowed domains may have changed during the restore.</param>
    /// <param name="snapshotId">The snapshot that the container has, or null if it has only its image.</param>
    public static void Promote(IStoreTransaction tx, SandboxRecord record, ClusterTask model, string? snapshotId)
    {
        SandboxInfo info = record.Info;
        ClusterTask owner = tx.Get<ClusterTask>(record.RestoringTaskId)!;
        Remove(tx, info.TaskId);
        Remove(tx, info.ResumedTaskId);
        info.OriginalTaskId = info.OriginalTaskId.Length > 0 ? info.OriginalTaskId : info.TaskId;
        info.TaskId = owner.Id;
        info.ResumedTaskId = "";
        info.NodeId = owner.NodeId;
        record.SnapshotId = snapshotId ?? record.SnapshotId;
        record.SavedTaskId = snapshotId is null ? "" : owner.Id;
        record.OperationId = "";
        record.SaveError = "";
        record.RestoreId = "";
        record.RestoringTaskId = "";
        record.IsRestoring = false;
        if (AllowedDomains.GetVersion(model) > AllowedDomains.GetVersion(owner))
        {
            tx.Update(AllowedDomains.Of(model).ApplyTo(owner));
        }

        Resume(tx, record);
        info.Version++;
    }

    /// <summary>Gets whether the current task is only waiting to be released.</summary>
    public static bool IsPrepared(SandboxRecord record, IStoreReader state) =>
        record is { Info.State: SandboxInfo.Types.State.Starting, SuspendReason.Length: 0 }
        && state.Get<ClusterTask>(record.Info.ResumedTaskId) is { DesiredState: TaskState.Ready, Status.State: TaskState.Ready };

    public static void Release(IStoreTransaction tx, string key, SandboxRecord record)
    {
        tx.Update(tx.Get<ClusterTask>(record.Info.ResumedTaskId)!.WithDesiredState(TaskState.Running));
        record.SavedTaskId = "";
        record.SaveError = "";
        SandboxRecords.Save(tx, key, record);
    }

    /// <summary>Stops the task that a restore has overtaken, or removes the one that an unfinished restore has left.</summary>
    public static void RemoveAbandoned(IStoreTransaction tx, SandboxRecord record)
    {
        if (!record.IsRestoring)
        {
            Remove(tx, record.RestoringTaskId);
        }
        else if (tx.Get<ClusterTask>(record.Info.ResumedTaskId) is { DesiredState: TaskState.Ready } waiting)
        {
            tx.Update(waiting.WithDesiredState(TaskState.Shutdown));
        }
    }

    private static void Remove(IStoreTransaction tx, string id)
    {
        if (tx.Get<ClusterTask>(id) is { DesiredState: < TaskState.Remove } task)
        {
            tx.Update(task.WithDesiredState(TaskState.Remove));
        }
    }

    // An adopted container's first task has no pin, even if it has the image label.
    private static bool IsPinned(ClusterTask task) =>
        (TaskSettings.GetResumedTaskId(task) is not null || task.ServiceAnnotations.Labels.ContainsKey(TaskSettings.ImageLabel))
        && task.Spec.Placement?.Constraints.Any(static constraint => constraint.StartsWith(Pin, StringComparison.Ordinal)) == true;

    private static ClusterTask Create(IStoreTransaction tx, ClusterTask model, string nodeId)
    {
        ClusterTask task = ToModel(model);
        task.Id = tx.Ids.NewId();
        task.DesiredState = TaskState.Ready;
        (task.Spec.Placement ??= new Placement()).Constraints.Add(Pin + nodeId);
        return task;
    }
}
