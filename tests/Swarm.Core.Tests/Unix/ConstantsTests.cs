// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Swarm.Unix.Internal;

namespace Swarm.Unix.Tests;

[Needs(TestMachine.Linux)]
public sealed class ConstantsTests
{
    [Theory]
    [Level(TestLevel.Smoke)]
    [Needs("cpp", "/usr/include/linux/fcntl.h", "/usr/aarch64-linux-gnu/include/linux/fcntl.h")]
    [InlineData(Architecture.X64)]
    [InlineData(Architecture.Arm64)]
    public void Constants_OfEachProcessor_AreThoseOfTheKernelHeaders(Architecture architecture)
    {
        bool isArm64 = architecture == Architecture.Arm64;
        ArchitectureConstants own = isArm64 ? ArchitectureConstants.Arm64 : ArchitectureConstants.X64;
        Assert.Equal(
            "",
            KernelHeaders.FindDifferences(isArm64, [.. KernelHeaders.Constants(typeof(Linux)), .. KernelHeaders.Constants(own)])
        );
    }

    [Fact]
    [Level(TestLevel.Long)]
    [Needs("cpp", "/usr/include/linux/fcntl.h", "/usr/aarch64-linux-gnu/include/linux/fcntl.h")]
    public void Constants_OfAnotherProcessor_AreFoundToBeDifferent()
    {
        string differences = KernelHeaders.FindDifferences(isArm64: true, KernelHeaders.Constants(ArchitectureConstants.X64));
        Assert.Contains(" is not 65536", differences, StringComparison.Ordinal);
        Assert.Equal(
            typeof(ArchitectureConstants).GetProperties().Count(static p => !p.GetMethod!.IsStatic),
            differences.Split('\n').Length
        );
    }

    [Fact]
    public void Current_IsThatOfThisProcessor() =>
        Assert.Same(
            RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? ArchitectureConstants.Arm64 : ArchitectureConstants.X64,
            ArchitectureConstants.Current
        );
}
