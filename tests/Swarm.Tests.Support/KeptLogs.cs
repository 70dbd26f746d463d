// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>Keeps the logs of the programs that a test starts, in <c>artifacts/test-logs/PROJECT/CLASS.METHOD</c>.</summary>
internal static class KeptLogs
{
    /// <summary>Gets the path for a log of the current test, or of the current fixture. Its folder exists.</summary>
    /// <param name="name">The name of the log, without an ending.</param>
    public static string PathOf(string name)
    {
        ITestContext context = TestContext.Current;
        string test = $"{context.TestClass?.TestClassSimpleName ?? "Fixtures"}.{context.TestMethod?.MethodName}".TrimEnd('.');
        string folder = Path.Combine(TestMachine.Repository, "artifacts", "test-logs", AppDomain.CurrentDomain.FriendlyName, test);
        Directory.CreateDirectory(folder);
        return Path.Combine(folder, $"{name}.log");
    }
}
