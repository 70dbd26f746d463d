// SPDX-License-Identifier: Apache-2.0
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>
/// The contract of <see cref="IExecutor"/> and <see cref="ITaskController"/>, as cases that you can run with any executor.
/// </summary>
public sealed class ExecutorConformance
{
    /// <summary>Creates the cases for an executor. Does not run them.</summary>
    /// <param name="target">The executor under test.</param>
    public ExecutorConformance(IExecutorConformanceTarget target)
    {
        ArgumentNullException.ThrowIfNull(target);
        var cases = new CaseList(target);
        ContractCases.AddTo(cases);
        OrderCases.AddTo(cases);
        EndCases.AddTo(cases);
        CancellationCases.AddTo(cases);
        CrashCases.AddTo(cases);
        LogCases.AddTo(cases);
        StatusCases.AddTo(cases);
        StreamCases.AddTo(cases);
        Cases = cases.Cases;
    }

    /// <summary>The cases that match the target's <see cref="ConformanceFeatures"/>. The order is always the same.</summary>
    public IReadOnlyList<ConformanceCase> Cases { get; }

    /// <summary>Runs all cases one after the other. Stops at the first failure.</summary>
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
