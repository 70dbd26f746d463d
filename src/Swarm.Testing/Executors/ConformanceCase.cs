// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>One rule of the executor contract, as a runnable case. Create one test for each case in your test framework.</summary>
public sealed class ConformanceCase
{
    private readonly IExecutorConformanceTarget _target;
    private readonly Func<CaseContext, Task> _run;

    internal ConformanceCase(IExecutorConformanceTarget target, string name, string description, Func<CaseContext, Task> run)
    {
        _target = target;
        Name = name;
        Description = description;
        _run = run;
    }

    /// <summary>
    /// The name of the case. It is unique and does not change between runs. It contains only letters, digits and underscores.
    /// </summary>
    public string Name { get; }

    /// <summary>The rule, in one sentence.</summary>
    public string Description { get; }

    /// <summary>
    /// Runs the case with a new executor and new tasks, then removes them. Run the cases of one target one after the other.
    /// </summary>
    /// <param name="cancellationToken">Cancels the case.</param>
    /// <returns>A task that completes when the case has passed.</returns>
    /// <exception cref="ConformanceException">The executor violates the rule.</exception>
    public async Task RunAsync(CancellationToken cancellationToken = default)
    {
        CaseContext bench = await CaseContext.OpenAsync(_target, cancellationToken);
        try
        {
            await _run(bench);
            await bench.CloseAsync();
        }
        catch (ConformanceException e)
        {
            await bench.TryCloseAsync();
            throw new ConformanceException($"{Name}: {e.Message}\nThe rule: {Description}", e.InnerException);
        }
        catch
        {
            await bench.TryCloseAsync();
            throw;
        }
    }

    /// <inheritdoc/>
    public override string ToString() => Name;
}
