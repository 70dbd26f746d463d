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
