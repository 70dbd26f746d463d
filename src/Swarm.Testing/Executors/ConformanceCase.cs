// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>A runnable check of one rule in the executor contract. Map each case to a test in your test framework.</summary>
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

    /// <summary>Gets the case's unique, stable name, which contains only letters, digits and underscores.</summary>
    public string Name { get; }

    /// <summary>Gets a short description of the rule.</summary>
    public string Description { get; }

    /// <summary>Runs the case with a fresh executor and tasks, then cleans up. Cases that share a target must run sequentially.</summary>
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
            throw new ConformanceException($"{Name}: {e.Message}\nRequirement: {Description}", e.InnerException);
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
