// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Core.Tests;

public sealed class ProcessUsageTests
{
    [Theory]
    [InlineData("50000 100000\n", 0.5)]
    [InlineData("150000\n100000\n", 1.5)]
    [InlineData("max 100000\n", null)]
    [InlineData("-1\n100000\n", null)]
    [InlineData("", null)]
    public void CpuLimit_IsReadFromEitherCgroupVersion(string text, double? cpus) => Assert.Equal(cpus, ProcessUsage.ParseCpuLimit(text));
}
