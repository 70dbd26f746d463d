// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
using Swarm.Docker.Tests.Sandboxes;
using Swarm.EndToEnd.Testing;

namespace Swarm.Docker.Tests.Snapshots;

/// <summary>A PostgreSQL service, built from this machine's packages. It is examined through the engines, not through the cluster.</summary>
internal static class Postgres
{
    public const string Programs = "/usr/lib/postgresql";
    public const string Volume = "rows";

    public const string Image = "localhost/postgres:1";
    private const string Digest = "select count(*), md5(string_agg(id || body, '' order by id)) from rows";

    public static async Task InstallAsync(SandboxLab lab, ApplicationProcess[] hosts)
    {
        string archive = lab.PathOf("postgres.tar");
        string script = $$"""
            home=$(ls -d {{Programs}}/* | sort -V | tail -n 1)
            programs=$(echo $home/bin/{initdb,postgres,psql} $home/lib/{plpgsql,dict_snowball}.so)
            cp -a '{{hosts[0].Engine.Root}}/image' '{{archive}}.d'
            cd '{{archive}}.d'
            cp -rL --parents $programs $(ldd $programs | grep -o '\s/[^ ]*' | sort -u) /usr/share/postgresql /usr/share/zoneinfo/UTC .
            ln -s $home/bin/{initdb,postgres,psql} bin
            install -d -o 65534 -g 65534 -m 700 rows
            tar -cf '{{archive}}' .
            """;
        if (!File.Exists(archive))
        {
            (await Tool.RunProgramAsync("bash", null, "-ec", script)).Succeeded();
        }

        await Task.WhenAll(hosts.Select(host => host.Engine.DockerAsync("import", archive, Image)));
    }

    public static async Task StartAsync(SwarmClient swarm)
    {
        // Only the first start initializes, so an empty volume shows as a missing table.
        const string Script = """
            [ -e /rows/PG_VERSION ] || initdb --data-checksums --no-sync --wal-segsize 1 /rows
            exec postgres -D /rows -k /tmp -c listen_addresses= -c min_wal_size=2MB -c max_wal_size=16MB
            """;
        ServiceBuilder database = ServiceBuilder
            .Replicated("db")
            .Image(Image)
            .RestartAlways(TimeSpan.FromSeconds(1))
            .Container(static c => c.Command("sh", "-ec", Script).User("65534:65534").Volume(Volume, "/rows"));
        await (await swarm.Services.CreateAsync(database)).WaitAsync();
    }

    /// <summary>Adds rows that hardly compress, and returns a digest of all rows.</summary>
    public static async Task<string> InsertAsync(ApplicationProcess[] hosts, int count)
    {
        (ApplicationProcess host, string container) = await FindAsync(hosts);
        string insert = $"""
            create table if not exists rows (id bigserial primary key, body text);
            insert into rows (body) select encode(sha512(random()::text::bytea), 'base64') from generate_series(1, {count})
            """;
        await QueryAsync(host, container, insert);
        return await QueryAsync(host, container, Digest);
    }

    /// <summary>Checks that the database runs once, with the expected rows, and returns its host.</summary>
    public static async Task<ApplicationProcess> VerifyAsync(ApplicationProcess[] hosts, string digest)
    {
        (ApplicationProcess host, string container) = await FindAsync(hosts);
        Assert.Equal(digest, await QueryAsync(host, container, Digest));
        return host;
    }

    public static async Task<(ApplicationProcess Host, string Container)> FindAsync(ApplicationProcess[] hosts)
    {
        List<(ApplicationProcess Host, string Container)> running = [];
        string problem = "it is not running";
        await Eventually.TrueAsync("the database answers", AnswersAsync, () => Task.FromResult(problem));
        return running[0];

        async Task<bool> AnswersAsync()
        {
            running.Clear();
            foreach (ApplicationProcess host in hosts)
            {
                running.AddRange(
                    (await host.Engine.DockerAsync("ps", "--quiet", "--filter", $"ancestor={Image}")).Select(id => (host, id))
                );
            }

            try
            {
                return running.Count > 0 && await QueryAsync(Assert.Single(running).Host, running[0].Container, "select 1") == "1";
            }
            catch (InvalidOperationException e)
            {
                problem = e.Message;
                return false;
            }
        }
    }

    private static async Task<string> QueryAsync(ApplicationProcess host, string container, string sql) =>
        string.Concat(await host.Engine.DockerAsync("exec", container, "psql", "-h", "/tmp", "-d", "postgres", "-Atqc", sql));
}
