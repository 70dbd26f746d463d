// SPDX-License-Identifier: Apache-2.0
namespace Micro.Costs;

/// <summary>A row of the table.</summary>
/// <param name="Key">The name of the row on the command line.</param>
/// <param name="Work">The description.</param>
/// <param name="Units">The number of tasks or writes.</param>
/// <param name="Measure">Measures the work for a number of units. Also prepares it, which is not measured.</param>
internal sealed record CostRow(string Key, string Work, int Units, Func<int, Cost> Measure)
{
    private const int WarmUps = 10;
    private const int Runs = 7;

    /// <summary>Measures one unit of the work: the median of several runs, after a warm-up.</summary>
    public Cost Run()
    {
        // Few units are enough to compile the code with all optimisations.
        for (int i = 0; i < WarmUps; i++)
        {
            Measure(Math.Max(1, Units / 10));
        }

        Measure(Units);
        return Cost.Median([.. Enumerable.Range(0, Runs).Select(_ => Measure(Units).Per(Units))]);
    }
}
