// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>Stores the logs of a test's child processes in <c>artifacts/test-logs/PROJECT/CLASS.METHOD</c>.</summary>
internal static class TestLogFiles
{
    /// <summary>Returns a log file path for the current test or fixture, creating the directory if needed.</summary>
    /// <param name="name">The file name, without an extension.</param>
    public static string PathOf(string name)
    {
        ITestContext context = TestContext.Current;
        string test = $"{context.TestClass?.TestClassSimpleName ?? "Fixtures"}.{context.TestMethod?.MethodName}".TrimEnd('.');
        string folder = Path.Combine(TestMachine.Repository, "artifacts", "test-logs", AppDomain.CurrentDomain.FriendlyName, test);
        Directory.CreateDirectory(folder);
        return Path.Combine(folder, $"{name}.log");
    }
}
