// SPDX-License-Identifier: Apache-2.0
namespace Load;

internal static class BenchmarkDisk
{
    /// <summary>Gets the parent directory for benchmark state. Set SWARM_BENCH_DIR to measure a different disk.</summary>
    public static string Root => Environment.GetEnvironmentVariable("SWARM_BENCH_DIR") ?? Path.GetTempPath();
}
