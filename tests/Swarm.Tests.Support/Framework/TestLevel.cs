// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>The levels of tests. docs/contributing/tests.md says which level a new test belongs to.</summary>
internal enum TestLevel
{
    /// <summary>Runs in <c>dotnet test</c>. Needs no root and no other program. Its result does not depend on real time or on chance.</summary>
    Fast,

    /// <summary>Uses a real part, such as a Docker Engine, and asserts a final state. Runs in <c>./test.sh --smoke</c>.</summary>
    Smoke,

    /// <summary>Everything else. Runs in <c>./test.sh --all</c>.</summary>
    Long,
}
