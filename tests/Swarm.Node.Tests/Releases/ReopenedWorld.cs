// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;
using Google.Protobuf;
using Swarm.Hosting.Tests.Sandboxes;
using Swarm.Raft.Storage;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests.Releases;

/// <summary>Starts this build on the disks that <see cref="ReleaseWorld.Store"/> has stored. Containers and images are gone.</summary>
internal sealed class ReopenedWorld : ReleaseWorld
{
    // Another seed keeps the stored IDs from being generated again.
    public ReopenedWorld(ReleaseFiles files, string folder, string? prunedVolume = null)
        : base(seed: 2)
    {
        RunFor(DateTimeOffset.Parse(files.ReadText($"{folder}/time"), CultureInfo.InvariantCulture) - Loop.Now + Seconds(10));
        foreach (SandboxMachine machine in Machines)
        {
            LoadNode(machine, files, $"{folder}/{machine.Name}");
            LoadEngine(machine, files, $"{folder}/{machine.Name}");
            machine.Engine.Volumes.Remove(prunedVolume ?? "");
        }

        PowerOnAll();
        Machines.ForEach(machine => Await(machine.Started));
    }

    private static void LoadEngine(SandboxMachine machine, ReleaseFiles files, string root)
    {
        machine.Engine.Prune();
        foreach ((string name, byte[] identity) in files.List($"{root}/identities"))
        {
            machine.Engine.Volumes.Create(name, creator: "", labels: []);
            machine.Engine.Volumes.Identities[name] = Encoding.UTF8.GetString(identity);
            foreach ((string path, byte[] content) in files.List($"{root}/volumes/{name}"))
            {
                machine.Engine.Volumes.Find(name)!.Files.Contents[$"/{path}"] = content;
            }
        }
    }

    private void LoadNode(SandboxMachine machine, ReleaseFiles files, string root)
    {
        foreach ((string path, byte[] content) in files.List($"{root}/disk"))
        {
            using IBlockFile file = machine.Directory.Disk.Create($"/{path}");
            file.WriteAt(0, content);
        }

        foreach ((string name, byte[] content) in files.List($"{root}/layers"))
        {
            machine.Layers.Append(name, content);
        }

        var pair = new CertificateKeyPair(Read("node.crt"), Read("node.key"));
        machine.Directory.Identity.Save(NodeCredentials.Create(Issuer, pair, Read("root.crt")));
        machine.Directory.Identity.SaveManagers(files.ReadText($"{root}/managers").Split('\n', StringSplitOptions.RemoveEmptyEntries));

        ByteString Read(string name) => ByteString.CopyFrom(files[$"{root}/{name}"]);
    }
}
