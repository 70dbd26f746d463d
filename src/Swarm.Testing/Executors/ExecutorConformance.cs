// SPDX-License-Identifier: Apache-2.0
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>
/// A test suite that checks any executor against the <see cref="IExecutor"/> and <see cref="ITaskController"/> contracts.
/// </summary>
public sealed class ExecutorConformance
{
    /// <summary>Creates the test cases for an executor without running them.</summary>
    /// <param name="target">The executor under test.</param>
    public ExecutorConformance(IExecutorConformanceTarget target)
    {
        ArgumentNullException.ThrowIfNull(target);
        var cases = new CaseList(target);
        ContractCases.AddTo(cases);
        OrderCases.AddTo(cases);
        TerminationCases.AddTo(cases);
        CancellationCases.AddTo(cases);
        CrashCases.AddTo(cases);
        LogCases.AddTo(cases);
        StatusCases.AddTo(cases);
        StreamCases.AddTo(cases);
        Cases = cases.Cases;
    }

    /// <summary>Gets the cases that apply to the target's <see cref="ConformanceFeatures"/>, in a stable order.</summary>
    /// <remarks>
    /// <para>
    /// A name's prefix says what the case tests. <c>Describe_</c>, <c>CanRun_</c>, <c>CreateController_</c> and <c>Configure_</c> cover the
    /// executor's description and which tasks it accepts. <c>Order_</c> covers the controller calls, repeated calls and crashes in every
    /// valid order. <c>Exit_</c>, <c>Wait_</c>, <c>Shutdown_</c>, <c>Terminate_</c>, <c>Remove_</c>, <c>Limit_</c>, <c>Prepare_</c> and
    /// <c>Tasks_</c> cover work that exits, is killed or never starts.
    /// </para>
    /// <para>
    /// <c>Cancel_</c> cancels before and during every call. <c>Crash_</c> and <c>Reconcile_</c> crash the agent, and the next one must find
    /// the work without starting it twice or reporting lost work as successful.
    /// </para>
    /// <para>
    /// <c>Logs_</c>, <c>Ports_</c>, <c>ContainerStatus_</c> and <c>Secret_</c> cover optional interfaces and secrets. <c>Attach_</c>,
    /// <c>Files_</c>, <c>Connect_</c> and <c>Command_</c> cover runs and sandboxes: byte-exact streams, replay after a crash, links,
    /// half-close and kills.
    /// </para>
    /// </remarks>
    public IReadOnlyList<ConformanceCase> Cases { get; }

    /// <summary>Runs all cases sequentially, stopping at the first failure.</summary>
    /// <param name="cancellationToken">Cancels the run.</param>
    /// <returns>A task that completes when all cases have passed.</returns>
    /// <exception cref="ConformanceException">A case failed. The message contains its name.</exception>
    public async Task RunAllAsync(CancellationToken cancellationToken = default)
    {
        foreach (ConformanceCase one in Cases)
        {
            await one.RunAsync(cancellationToken);
        }
    }
}
