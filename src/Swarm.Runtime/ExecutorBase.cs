// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime;

/// <summary>
/// Base class for executors. Accepts the generic tasks of one kind, describes only its plugin, and ignores the configuration of the node.
/// Thread-safe.
/// </summary>
public abstract class ExecutorBase : IExecutor
{
    /// <summary>Creates an executor.</summary>
    /// <param name="runtimeName">The name of the runtime. Tasks of this kind use the executor. Must be lower case and not empty.</param>
    /// <exception cref="ArgumentException">The name is empty.</exception>
    protected ExecutorBase(string runtimeName)
    {
        ArgumentException.ThrowIfNullOrEmpty(runtimeName);
        RuntimeName = runtimeName;
    }

    /// <inheritdoc/>
    public string RuntimeName { get; }

    /// <inheritdoc/>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public virtual INodeImages? Images => null;

    /// <inheritdoc/>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public virtual void UseNetworks(ITaskNetworks networks) { }

    /// <inheritdoc/>
    public virtual Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken = default) =>
        Task.FromResult(new NodeDescription { Engine = new EngineDescription { Plugins = { RuntimePlugins.Describe(RuntimeName) } } });

    /// <inheritdoc/>
    public virtual Task ConfigureAsync(Node node, CancellationToken cancellationToken = default) => Task.CompletedTask;

    /// <inheritdoc/>
    public virtual bool CanRun(ClusterTask task) => RuntimePlugins.NameOf(task) == RuntimeName;

    /// <inheritdoc/>
    public ITaskController CreateController(ClusterTask task, ITaskDependencies dependencies)
    {
        ArgumentNullException.ThrowIfNull(task);
        ArgumentNullException.ThrowIfNull(dependencies);
        return CanRun(task)
            ? NewController(task, dependencies)
            : throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"task {task.Id} needs runtime '{RuntimePlugins.NameOf(task)}', not '{RuntimeName}'"
            );
    }

    /// <inheritdoc/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public virtual Task SetNetworkBootstrapKeysAsync(IReadOnlyList<EncryptionKey> keys, CancellationToken cancellationToken = default) =>
        Task.CompletedTask;

    /// <inheritdoc/>
    public abstract Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default);

    /// <summary>Creates the controller of one task, without side effects. See <see cref="IExecutor.CreateController"/>.</summary>
    /// <param name="task">A task of this executor's kind. Do not change it.</param>
    /// <param name="dependencies">The secrets and configs assigned to this node.</param>
    /// <returns>The controller. The caller disposes it.</returns>
    protected abstract ITaskController NewController(ClusterTask task, ITaskDependencies dependencies);

    /// <summary>Checks that the id of a task can be a part of the name of a directory or container.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    protected static void CheckId(ClusterTask task)
    {
        if (task.Id.Length is 0 or > 128 || !task.Id.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_'))
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"task id '{task.Id}' is invalid. Use at most 128 letters, digits, '-' and '_'."
            );
        }
    }
}
