// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>The test suites. See docs/contributing/tests.md to choose one for a new test.</summary>
internal enum TestLevel
{
    /// <summary>
    /// Deterministic tests that don't depend on real time, root access or external programs. Run with <c>dotnet test</c>.
    /// </summary>
    Fast,

    /// <summary>
    /// Tests that use a real dependency, such as Docker Engine, and assert on the final state. Run with <c>./test.sh --smoke</c>.
    /// </summary>
    Smoke,

    /// <summary>All other tests. Run with <c>./test.sh --all</c>.</summary>
    Long,
}
