// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Load.DockerLoad;

/// <summary>The timings for one way of starting containers, in milliseconds and in round order.</summary>
internal sealed class Series(string name)
{
    private readonly List<double> _times = [];

    public double Last => _times[^1];

    public void Add(double time) => _times.Add(time);

    /// <summary>Compares this series with another, giving the ratio of the medians and the median of the per-round ratios.</summary>
    public string Ratio(Series other) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{_times.Median() / other._times.Median():0.00} (medians), {_times.Zip(other._times, static (a, b) => a / b).Median():0.00} (by round)"
        );

    public override string ToString() =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{name, -28} median {_times.Median(), 7:0} ms, min {_times.Min(), 7:0} ms, max {_times.Max(), 7:0} ms"
        );
}
