// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;

namespace Swarm.Install.Tests;

/// <summary>Builds the Arm release files. This machine cannot run their executables.</summary>
[Needs(TestMachine.Root)]
public sealed class ArmReleaseTests
{
    // The offset of the ELF header's e_machine field, and its value for arm64.
    private const int MachineOffset = 18;
    private const ushort Arm64 = 183;

    [Fact]
    public async Task Release_ForArm64_ContainsNativeProgramsForArm64()
    {
        string folder = Directory.CreateTempSubdirectory("swarm-arm-").FullName;
        await ReleaseFiles.ReleaseAsync("--arch", "arm64", "--out", folder, "programs", "deb");

        Assert.Single(Directory.GetFiles(folder, "swarm-*-linux-arm64.tar.gz"));
        string package = Assert.Single(Directory.GetFiles(folder, "swarmd_*_arm64.deb"));
        Assert.Equal("arm64\n", (await Tool.RunProgramAsync("dpkg-deb", null, "--field", package, "Architecture")).Succeeded().Output);
        (await Tool.RunProgramAsync("dpkg-deb", null, "--extract", package, folder)).Succeeded();
        foreach (string program in (string[])["swarmd", "swarmctl"])
        {
            byte[] header = new byte[MachineOffset + sizeof(ushort)];
            await using FileStream file = File.OpenRead(Path.Combine(folder, "usr", "lib", "swarmd", program));
            await file.ReadExactlyAsync(header);
            Assert.Equal(Arm64, BinaryPrimitives.ReadUInt16LittleEndian(header.AsSpan(MachineOffset)));
        }

        Directory.Delete(folder, recursive: true);
    }
}
