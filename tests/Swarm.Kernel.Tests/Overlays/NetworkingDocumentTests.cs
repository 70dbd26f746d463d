// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Text.RegularExpressions;
using Swarm.Networking;

namespace Swarm.Kernel.Tests.Overlays;

/// <summary>Tests the commands in the Swarm.Networking README.</summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables")]
public sealed partial class NetworkingDocumentTests
{
    [Fact]
    public void Commands_ApplyTheFile_AndLeaveNothing()
    {
        string document = File.ReadAllText(Path.Combine(TestMachine.Repository, "src", "Swarm.Networking", "README.md"));
        DirectoryInfo folder = Directory.CreateTempSubdirectory();
        using NetworkNamespace host = NetworkNamespace.Create();
        try
        {
            File.WriteAllText(Path.Combine(folder.FullName, "network.json"), Json().Match(document).Groups[1].Value);
            var start = new ProcessStartInfo("sh", ["-ec", Shell().Match(document).Groups[1].Value])
            {
                WorkingDirectory = folder.FullName,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            };
            start.Environment["PATH"] =
                Path.GetDirectoryName(TestMachine.BuiltProgram("swarm-net")) + ":" + Environment.GetEnvironmentVariable("PATH");
            using Process process = host.Run(() => Process.Start(start)!);
            string output = process.StandardOutput.ReadToEnd();
            Assert.Equal("", process.StandardError.ReadToEnd());
            process.WaitForExit();
            Assert.Equal(0, process.ExitCode);
            Assert.Contains("swarm:back.4097: add link br0", output, StringComparison.Ordinal);
            Assert.Contains("\nnothing to do\n", output, StringComparison.Ordinal);
            Assert.Contains("swarm:back.4097: remove the namespace", output, StringComparison.Ordinal);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [GeneratedRegex("```json\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex Json();

    [GeneratedRegex("```sh\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex Shell();
}
