// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Docker.Tests.Snapshots;

/// <summary>Writes random scripts that build a tree below a directory, and then keep changing it. Each character is one byte.</summary>
/// <param name="hasAttributes">Whether to set extended attributes, ACLs and capabilities.</param>
/// <param name="hasLinks">Whether to create hard links, and change files through them.</param>
internal sealed class ChangingTree(int seed, string top, bool hasAttributes = true, bool hasLinks = true)
{
    private static readonly string[] Names =
    [
        "plain",
        "-rf",
        " ",
        "...",
        "a\nb",
        "back\\slash",
        "'\"$(x)=%",
        "\u00ff\u00c0\u00c1",
        "\u00c3\u00a9",
        ".wh.note",
        ".wh..wh..opq",
        new('n', 245),
    ];

    private static readonly string[] Times = ["0", "-86400.25", "1.000000001", "1700000000.123456789", "9000000000.5"];

    private readonly Random _random = new(seed);
    private readonly List<string> _directories = [top];
    private readonly List<string> _files = [];
    private readonly List<string> _others = [];
    private int _count;

    /// <summary>Gets a script that adds a directory whose deepest path is too long for any system call.</summary>
    public string AddDeepDirectory() =>
        $"""
            mkdir -p {top}; cd {top}; mkdir deep; echo bottom >deep/bottom; {(hasLinks ? "ln" : "cp")} deep/bottom deep-link
            for i in $(seq 140); do mkdir outer; mv deep outer/level-$i-of-a-very-deep-directory; mv outer deep; done
            """;

    /// <summary>Gets the next script. One with at least 20 steps has every kind of change.</summary>
    public string Change(int steps)
    {
        Func<string>[] kinds =
        [
            () => $"mkdir {Add(_directories)}",
            () => $"head -c {_random.Next(200_000)} /dev/urandom >{Add(_files)}",
            () => $"printf '{(_random.Next(4) == 0 ? "" : _random.Next())}' >{Add(_files)}",
            () => $"mkdir {Add(_directories)}",
            AddSparseFile,
            () => hasLinks ? $"ln {Quote(Pick(_files))} {Add(_files)}" : ":",
            () => $"ln -s -- {Quote(Pick(["/", "..", "/etc/passwd", "\u00ff", new('t', 900)]))} {Add(_others)}",
            () => hasLinks ? $"ln -n {Quote(_others[^1])} {Add(_others)}" : ":",
            () => $"mkfifo {Add(_others)}",
            () => $"chown -h {Pick(["1000:1000", "0:7", "65534:0", "3000000:3000001"])} {Quote(PickAny())}",
            () => $"chmod {Pick(["0", "400", "4755", "2755", "6711", "1777"])} {Quote(Pick([.. _files, .. _directories]))}",
            () => $"/gnu/touch -h -d @{Pick(Times)} {Quote(PickAny())}",
            () => hasAttributes ? SetAttribute() : ":",
            () => hasAttributes ? SetAttribute() : ":",
            () => $"echo more >>{Quote(Pick(_files))}",
            OverwriteUnnoticeably,
            () => $"head -c {_random.Next(2000)} /dev/urandom >{Add(_files)}",
            () => Rename(Pick([.. _directories.Skip(1), .. _files])),
            () => _random.Next(2) == 0 ? Delete(PickAny()) : ReplaceWithAnotherKind(),
        ];
        IEnumerable<string> lines = Enumerable.Range(0, steps).Select(i => kinds[i % kinds.Length]());
        return $"mkdir -p {top}\n{string.Join('\n', lines)}\n";
    }

    private static string Quote(string path) => $"'{path.Replace("'", @"'\''", StringComparison.Ordinal)}'";

    private static bool IsWithin(string path, string directory) => $"{path}/".StartsWith($"{directory}/", StringComparison.Ordinal);

    private string Pick(IReadOnlyList<string> choices) => choices[_random.Next(choices.Count)];

    private string PickAny() => Pick([.. _directories.Skip(1), .. _files, .. _others]);

    private string NewPath(IEnumerable<string> parents) =>
        $"{Pick([.. parents.Where(static p => p.Length < 1000)])}/{Pick(Names)}{++_count}";

    private string Add(List<string> kind)
    {
        kind.Add(NewPath(_directories));
        return Quote(kind[^1]);
    }

    private string AddSparseFile()
    {
        string path = Add(_files);
        string offsets = string.Join(
            ' ',
            Enumerable.Range(0, Pick(["", "1", "123456789012345678901234567890"]).Length).Select(_ => _random.Next(4 << 20))
        );
        return $"truncate -s {(2 << 20) + _random.Next(4 << 20)} {path}\n"
            + $"for at in {offsets}; do echo $at | dd of={path} bs=1 seek=$at conv=notrunc 2>/dev/null; done";
    }

    private string SetAttribute() =>
        _random.Next(5) switch
        {
            0 => $"/gnu/setfattr -n 'user.a=%3D' -v 0x000a{_random.Next():x8} {Quote(Pick([.. _files, .. _directories]))}",
            1 => $"/gnu/setfattr -n user.empty {Quote(Pick(_files))}",
            2 => $"/gnu/setfacl -m u:1234:rw,g:77:r {Quote(Pick(_files))}",
            3 => $"/gnu/setfacl {Pick(["-k", "-dm u:4321:rx", "-dm g:5:w"])} {Quote(Pick(_directories))}",
            _ => $"/gnu/setcap cap_net_bind_service+ep {Quote(Pick(_files))}",
        };

    // Neither the length nor the modification time gives this away.
    private string OverwriteUnnoticeably()
    {
        string path = Quote(Pick(_files));
        return $"was=$(/gnu/find {path} -printf %T@); printf {_random.Next(10)} | dd of={path} conv=notrunc 2>/dev/null; /gnu/touch -d @$was {path}";
    }

    private string Rename(string from)
    {
        string to = NewPath(_directories.Where(directory => !IsWithin(directory, from)));
        foreach (List<string> paths in (List<string>[])[_directories, _files, _others])
        {
            for (int i = 0; i < paths.Count; i++)
            {
                paths[i] = IsWithin(paths[i], from) ? to + paths[i][from.Length..] : paths[i];
            }
        }

        return $"mv {Quote(from)} {Quote(to)}";
    }

    private string Delete(string path)
    {
        Array.ForEach([_directories, _files, _others], (List<string> paths) => paths.RemoveAll(other => IsWithin(other, path)));
        return $"rm -r {Quote(path)}";
    }

    private string ReplaceWithAnotherKind()
    {
        string path = PickAny();
        bool wasDirectory = _directories.Contains(path);
        string script = Delete(path);
        (wasDirectory ? _others : _directories).Add(path);
        return $"{script}; {(wasDirectory ? "ln -s /etc" : "mkdir")} {Quote(path)}";
    }
}
