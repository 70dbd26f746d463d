// SPDX-License-Identifier: Apache-2.0
namespace Micro.Costs;

/// <summary>A row in the cost table.</summary>
/// <param name="Key">The row's name on the command line.</param>
/// <param name="Work">A description of the operation.</param>
/// <param name="Units">The number of tasks or writes.</param>
/// <param name="Measure">Measures the operation for a given number of units, excluding setup.</param>
internal sealed record CostRow(string Key, string Work, int Units, Func<int, Cost> Measure)
{
    private const int WarmUps = 10;
    private const int Runs = 7;

    /// <summary>Measures the cost per unit as the median of several runs, after a warm-up.</summary>
    public Cost Run()
    {
        // A few units are enough to get the code fully optimized.
        for (int i = 0; i < WarmUps; i++)
        {
            Measure(Math.Max(1, Units / 10));
        }

        Measure(Units);
        return Cost.Median([.. Enumerable.Range(0, Runs).Select(_ => Measure(Units).Per(Units))]);
    }
}
