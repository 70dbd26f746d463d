// SPDX-License-Identifier: Apache-2.0
namespace Load;

internal static class Statistics
{
    /// <summary>Returns the median, or NaN if there are no values.</summary>
    public static double Median(this IEnumerable<double> values)
    {
        double[] sorted = [.. values.Order()];
        return sorted.Length == 0 ? double.NaN : (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2;
    }
}
