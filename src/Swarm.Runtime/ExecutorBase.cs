// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime;

/// <summary>
/// A base class for executors. By default, it accepts generic tasks of one kind, advertises only its runtime plugin and ignores node
/// configuration. This type is thread-safe.
/// </summary>
public abstract class ExecutorBase : IExecutor
{
    /// <summary>Creates an executor.</summary>
    /// <param name="runtimeName">
    /// The runtime name, which is also the task kind that the executor accepts. Must be lowercase and non-empty.
    /// </param>
    /// <exception cref="ArgumentException">The name is empty.</exception>
    protected ExecutorBase(string runtimeName)
    {
        ArgumentException.ThrowIfNullOrEmpty(runtimeName);
        RuntimeName = runtimeName;
    }

    /// <inheritdoc/>
    public string RuntimeName { get; }

    /// <inheritdoc/>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public virtual INodeImages? Images => null;

    /// <inheritdoc/>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public virtual INodeData? Data => null;

    /// <inheritdoc/>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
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
            ? CreateControllerCore(task, dependencies)
            : throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"task {task.Id} requires runtime '{RuntimePlugins.NameOf(task)}', not '{RuntimeName}'"
            );
    }

    /// <inheritdoc/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public virtual Task SetNetworkBootstrapKeysAsync(IReadOnlyList<EncryptionKey> keys, CancellationToken cancellationToken = default) =>
        Task.CompletedTask;

    /// <inheritdoc/>
    public abstract Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default);

    /// <summary>Creates a controller for a task, without side effects. See <see cref="IExecutor.CreateController"/>.</summary>
    /// <param name="task">A task that this executor can run. Do not modify it.</param>
    /// <param name="dependencies">The secrets and configs assigned to this node.</param>
    /// <returns>The controller, which the caller must dispose.</returns>
    protected abstract ITaskController CreateControllerCore(ClusterTask task, ITaskDependencies dependencies);

    /// <summary>Validates that a task ID is safe to use in a directory or container name.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    protected static void CheckId(ClusterTask task)
    {
        if (task.Id.Length is 0 or > 128 || !task.Id.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_'))
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"task ID '{task.Id}' is invalid. Use at most 128 letters, digits, '-' and '_'."
            );
        }
    }
}
