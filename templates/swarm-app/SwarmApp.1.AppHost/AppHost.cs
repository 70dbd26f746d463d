var builder = DistributedApplication.CreateBuilder(args);

// Starts app-1, app-2 and app-3 as one cluster. Stop one in the dashboard to watch its work move to the others.
builder.AddSwarmPeers<Projects.App>("app", configure: host => host.WithHttpHealthCheck("/health/ready"));
builder.Build().Run();
