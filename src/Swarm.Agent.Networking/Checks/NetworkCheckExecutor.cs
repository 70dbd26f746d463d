// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Networking;

/// <summary>
/// Runs network checks for <c>swarmctl network doctor</c>. Its tasks join networks like any other task, resolve names, connect to other
/// tasks, write the results to their output and exit. Thread-safe.
/// </summary>
internal sealed class NetworkCheckExecutor : ExecutorBase
{
    // Each check writes one line.
    private const int MaxChecks = 10_000;
    private const int MaxConcurrentChecks = 16;

    // A new network can arrive from the managers slightly later than the task.
    private const int MaxNamespaceTries = 3;

    private readonly Func<NetworkCheck, NetworkCheckResult> _checkNode;
    private readonly InProcessExecutor _work;
    private ITaskNetworks _networks = ITaskNetworks.None;

    /// <summary>Creates an executor.</summary>
    /// <param name="mailboxes">Creates the mailboxes in which the tasks run.</param>
    /// <param name="checkNode">Checks the node itself, for example with <see cref="NodeNetworks.CheckNode"/>.</param>
    public NetworkCheckExecutor(IMailboxFactory mailboxes, Func<NetworkCheck, NetworkCheckResult> checkNode)
        : base(RuntimeNames.NetworkCheck)
    {
        ArgumentNullException.ThrowIfNull(checkNode);
        _checkNode = checkNode;
        _work = new InProcessExecutor(mailboxes, new InProcessExecutorOptions { MaxLogLines = MaxChecks });
        _work.Register(RuntimeNames.NetworkCheck, RunAsync);
    }

    public override Task ConfigureAsync(Node node, CancellationToken cancellationToken = default) =>
        _work.ConfigureAsync(node, cancellationToken);

    public override Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default) =>
        _work.ReconcileAsync(knownTaskIds, cancellationToken);

    protected override ITaskController CreateControllerCore(ClusterTask task, ITaskDependencies dependencies)
    {
        ArgumentNullException.ThrowIfNull(task);
        ArgumentNullException.ThrowIfNull(dependencies);

        // All tasks on a node share the same ITaskNetworks instance.
        Volatile.Write(ref _networks, dependencies.Networks);
        ClusterTask work = task.Clone();
        work.Spec.Generic.Kind = _work.RuntimeName;
        return _work.CreateController(work, dependencies);
    }

    private async Task RunAsync(InProcessTaskContext context, CancellationToken stop)
    {
        var options = new ParallelOptions { MaxDegreeOfParallelism = MaxConcurrentChecks, CancellationToken = stop };
        using var probe = new NetworkProbe(await GetNamespaceAsync(context, stop), _checkNode);
        await Parallel.ForEachAsync(
            context.Arguments.Take(MaxChecks).Select(NetworkCheck.TryParse).OfType<NetworkCheck>(),
            options,
            async (check, cancel) => context.WriteLine((await probe.RunAsync(check, cancel)).ToString())
        );
    }

    private async Task<TaskNamespace> GetNamespaceAsync(InProcessTaskContext context, CancellationToken stop)
    {
        for (int tries = 1; ; tries++)
        {
            try
            {
                return await Volatile.Read(ref _networks).CreateNamespaceAsync(context.Task, stop)
                    ?? throw new TaskExitException(1, "the task has no network, so there is nothing to check");
            }
            catch (TaskControllerException e) when (e.Kind != TaskControllerErrorKind.Temporary || tries == MaxNamespaceTries)
            {
                throw new TaskExitException(1, e.Message);
            }
            catch (TaskControllerException)
            {
                // No delay is needed, because the retry itself waits for the networks to arrive.
            }
        }
    }
}
